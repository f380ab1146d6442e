using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Json;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Workloads;

/// <summary>
/// What a server's agent API addresses by id: the entries of its own node, and every self-registered workload. Where an id is on
/// several nodes, the node that the request names wins, then the server's own.
/// </summary>
internal sealed class AgentScope(ReplicatedState state, WorkloadChecks workloads)
{
    public IEnumerable<ServiceInstance> Services(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, NamedNode(context));
        return catalog.InstancesOn(state.NodeName).Concat(Remote(catalog)).OrderBy(s => s.Node != named).DistinctBy(s => s.Id);
    }

    public IEnumerable<HealthCheck> Checks(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, NamedNode(context));
        return catalog.Checks(state.NodeName).Concat(RemoteChecks(catalog)).OrderBy(c => c.Node != named).DistinctBy(c => c.CheckId);
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public ServiceInstance? Service(ApiContext context, string id)
    {
        var catalog = state.View.Catalog;
        return Find(context, id, node => catalog.Instance(node, id), () => Remote(catalog).Where(s => s.Id == id));
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public HealthCheck? Check(ApiContext context, string id)
    {
        var catalog = state.View.Catalog;
        return Find(context, id, node => catalog.Check(node, id), () =>
            (id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal) ? workloads.All(catalog) : RemoteChecks(catalog))
            .Where(c => c.CheckId == id));
    }

    /// <summary>Looks again after a read barrier before it reports a miss: the entry may have been written through another server.</summary>
    public async Task<T?> FreshAsync<T>(ApiContext context, Func<T?> find)
        where T : class
    {
        if (find() is { } found)
            return found;
        await state.BarrierAsync(context.Aborted).ConfigureAwait(false);
        return find();
    }

    private static string NamedNode(ApiContext context) => context.Http.Request.Headers[RegistrationVersion.NodeHeader].ToString();

    private T? Find<T>(ApiContext context, string id, Func<string, T?> onNode, Func<IEnumerable<T>> anywhere)
        where T : class =>
        onNode(NamedNode(context)) ?? onNode(state.NodeName) ?? anywhere().Take(2).ToList() switch
        {
            [] => null,
            [var only] => only,
            _ => throw new ApiException(
                409, $"ID \"{JsonValues.Shown(id)}\" is registered on several nodes; name one in the {RegistrationVersion.NodeHeader} header"),
        };

    private IEnumerable<ServiceInstance> Remote(CatalogView catalog) => workloads.All(catalog).Where(c => c.Node != state.NodeName)
        .SelectMany(c => SidecarTranslator.WithSidecar(catalog, c.Node, c.ServiceId).Select(id => catalog.Instance(c.Node, id)!));

    private IEnumerable<HealthCheck> RemoteChecks(CatalogView catalog) =>
        Remote(catalog).SelectMany(s => catalog.ChecksOf(s.Node, s.Id)).Where(c => c.ServiceId.Length > 0);
}
