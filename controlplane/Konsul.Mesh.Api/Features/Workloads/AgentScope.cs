using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// What a server's agent API addresses by id: the entries of its own node, every self-registered workload, and the registrations of
/// the host that the request names (of all hosts if it names none). Where an id is on several nodes, the named node wins, then the
/// server's own.
/// </summary>
internal sealed class AgentScope(ReplicatedState state, WorkloadChecks workloads)
{
    public IEnumerable<ServiceInstance> Services(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, NamedNode(context));
        return catalog.InstancesOn(state.NodeName).Concat(Remote(catalog, named)).Where(s => context.Includes(s.Namespace))
            .OrderBy(s => s.Node != named).DistinctBy(s => (s.Namespace, s.Id));
    }

    public IEnumerable<HealthCheck> Checks(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, NamedNode(context));
        return catalog.Checks(state.NodeName).Concat(RemoteChecks(catalog, named)).Where(c => c.ServiceId.Length == 0 || context.Includes(c.Namespace))
            .OrderBy(c => c.Node != named).DistinctBy(c => (c.Namespace, c.CheckId));
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public ServiceInstance? Service(ApiContext context, string id) => Service(context, context.SingleNamespace, id);

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public ServiceInstance? Service(ApiContext context, string? ns, string id)
    {
        var (catalog, key) = (state.View.Catalog, (CatalogName.Marker(ns), CatalogName.Stored(ns, id)));
        return Find(context, id, node => catalog.Instance(node, ns, id), () =>
            Remote(catalog, NamedNode(context)).Where(s => (s.Namespace, s.Id) == key));
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public HealthCheck? Check(ApiContext context, string id)
    {
        var (catalog, ns) = (state.View.Catalog, context.SingleNamespace);
        var key = (CatalogName.Marker(ns), CatalogName.Stored(ns, id));
        return Find(context, id, node => catalog.Check(node, ns, id), () =>
            (id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal)
                ? workloads.All(catalog)
                : RemoteChecks(catalog, NamedNode(context)))
            .Where(c => (c.Namespace, c.CheckId) == key));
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
        OnNamedNode(context, onNode, anywhere) ?? onNode(state.NodeName) ?? anywhere().Take(2).ToList() switch
        {
            [] => null,
            [var only] => only,
            _ => throw new ApiException(
                409, $"ID \"{JsonValues.Shown(id)}\" is registered on several nodes; name one in the {RegistrationVersion.NodeHeader} header"),
        };

    /// <summary>On an agent's node only the self-registered entries are in scope; the agent would undo a change to its own.</summary>
    private T? OnNamedNode<T>(ApiContext context, Func<string, T?> onNode, Func<IEnumerable<T>> inScope)
        where T : class =>
        onNode(NamedNode(context)) is { } found
        && (!AgentNodes.Is(state.View.Catalog.Node(NamedNode(context))) || inScope().Contains(found))
            ? found
            : null;

    private IEnumerable<ServiceInstance> Remote(CatalogView catalog, string named)
    {
        var hosts = (named.Length > 0 ? new[] { catalog.Node(named) }.OfType<Node>() : catalog.Nodes)
            .Where(WorkloadChecks.IsWorkloadNode);
        return workloads.All(catalog).Where(c => c.Node != state.NodeName)
            .SelectMany(c => SidecarTranslator.WithSidecar(catalog, c.Node, c.ServiceId).Select(id => catalog.Instance(c.Node, id)!))
            .Concat(hosts.SelectMany(host => catalog.InstancesOn(host.Name))).DistinctBy(s => (s.Node, s.Id));
    }

    private IEnumerable<HealthCheck> RemoteChecks(CatalogView catalog, string named) =>
        Remote(catalog, named).SelectMany(s => catalog.ChecksOf(s.Node, s.Id)).Where(c => c.ServiceId.Length > 0);
}
