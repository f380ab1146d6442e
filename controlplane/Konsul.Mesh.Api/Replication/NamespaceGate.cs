using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// Holds back writes that use service namespaces until every server supports them. A server advertises support in the metadata of its
/// <c>consul</c> service, which all versions replicate alike and rewrite at every start, so a rollback withdraws it.
/// </summary>
internal sealed class NamespaceGate(ReplicatedState state)
{
    public const string MetaKey = "ft_namespaces";

    public bool IsOpen => !Unsupported(state.View).Any();

    public static bool IsAdvertised(ServiceInstance? server) => server?.Meta.ContainsKey(MetaKey) == true;

    /// <exception cref="ApiException">503: a server does not support namespaces.</exception>
    public async Task RequireAsync(CancellationToken cancellationToken)
    {
        if (IsOpen)
            return;
        await state.BarrierAsync(cancellationToken).ConfigureAwait(false);
        if (Unsupported(state.View).ToList() is { Count: > 0 } servers)
        {
            throw new ApiException(
                503,
                "Namespaces, secrets, new login methods and Kubernetes features are not available until all servers support them: "
                + "upgrade and restart, or remove, " + string.Join(", ", servers));
        }
    }

    /// <summary>A server without a version was admitted but has no log yet.</summary>
    private static IEnumerable<string> Unsupported(StateView view) => view.Cluster.Servers
        .Where(s => s.Version.Length > 0 && !IsAdvertised(view.Catalog.Instance(s.Name, Names.ServerService)))
        .Select(s => s.Name).Distinct().Order(StringComparer.Ordinal);
}
