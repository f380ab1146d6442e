using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// The scope of IDs in a server's agent API: the entries of its own node, every self-registered workload, and the registrations of the host
/// that the request names (of all hosts if it names none). Where an id is on several nodes, the named node wins, then the server's own. A
/// sidecar's agent API covers only the sidecar's node, and by id what had to be registered on the server's.
/// </summary>
public sealed class AgentScope(ReplicatedState state, WorkloadChecks workloads)
{
    public IEnumerable<ServiceInstance> Services(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, CallerNode.Named(context));
        return catalog.InstancesOn(ListedNode(catalog, context)).Concat(Remote(catalog, context)).Where(s => context.Includes(s.Namespace))
            .OrderBy(s => s.Node != named).DistinctBy(s => (s.Namespace, s.Id));
    }

    public IEnumerable<HealthCheck> Checks(ApiContext context)
    {
        var (catalog, named) = (state.View.Catalog, CallerNode.Named(context));
        return catalog.Checks(ListedNode(catalog, context)).Concat(RemoteChecks(catalog, context))
            .Where(c => c.ServiceId.Length == 0 || context.Includes(c.Namespace))
            .OrderBy(c => c.Node != named).DistinctBy(c => (c.Namespace, c.CheckId));
    }

    /// <summary>The node that a request's node checks and node maintenance apply to.</summary>
    /// <exception cref="ApiException">403: the token may not write it. 404: it does not exist. 409: it has an agent.</exception>
    public async Task<Node> NodeToWriteAsync(ApiContext context)
    {
        var name = NodeName(context);
        context.Access.Require(AclResource.Node, AclAccess.Write, name);
        if (name == state.NodeName)
            return state.OwnNode;
        var node = await FreshAsync(context, () => state.View.Catalog.Node(name))
            ?? throw ApiException.NotFound($"Node \"{JsonValues.Shown(name)}\" does not exist; register a service first");
        return AgentNodes.Is(node) ? throw new ApiException(409, $"Node \"{name}\" has an agent; send the request to that agent") : node;
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public ServiceInstance? Service(ApiContext context, string id) => Service(context, context.SingleNamespace, id);

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public ServiceInstance? Service(ApiContext context, string? ns, string id)
    {
        var (catalog, key) = (state.View.Catalog, (CatalogName.Marker(ns), CatalogName.Stored(ns, id)));
        return Find(context, id, node => catalog.Instance(node, ns, id), () =>
            Remote(catalog, context).Where(s => (s.Namespace, s.Id) == key));
    }

    /// <exception cref="ApiException">409: the id is ambiguous.</exception>
    public HealthCheck? Check(ApiContext context, string id)
    {
        var (catalog, ns) = (state.View.Catalog, context.SingleNamespace);
        var key = (CatalogName.Marker(ns), CatalogName.Stored(ns, id));
        return Find(context, id, node => catalog.Check(node, ns, id), () =>
            (id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal)
                ? AppChecks(catalog, context)
                : RemoteChecks(catalog, context))
            .Where(c => (c.Namespace, c.CheckId) == key));
    }

    /// <summary>Repeats a miss after a read barrier: the entry may have been written through another server.</summary>
    public async Task<T?> FreshAsync<T>(ApiContext context, Func<T?> find)
        where T : class
    {
        if (find() is { } found)
            return found;
        await state.BarrierAsync(context.Aborted);
        return find();
    }

    private string NodeName(ApiContext context) =>
        state.IsServer && CallerNode.IsSidecar(context) ? CallerNode.Of(context, state.NodeName) : state.NodeName;

    /// <summary>The node whose entries are all in scope; empty if they belong to an agent.</summary>
    private string ListedNode(CatalogView catalog, ApiContext context) =>
        NodeName(context) is var name && state.IsServer && AgentNodes.Is(catalog.Node(name)) ? "" : name;

    private IEnumerable<HealthCheck> AppChecks(CatalogView catalog, ApiContext context) => CallerNode.IsSidecar(context)
        ? catalog.Checks(CallerNode.Named(context)).Where(WorkloadChecks.IsAppCheck)
        : workloads.All(catalog);

    private T? Find<T>(ApiContext context, string id, Func<string, T?> onNode, Func<IEnumerable<T>> anywhere)
        where T : class =>
        OnNamedNode(context, onNode, anywhere) ?? onNode(state.NodeName) ?? anywhere().Take(2).ToList() switch
        {
            [] => null,
            [var only] => only,
            _ => throw new ApiException(
                409,
                $"ID \"{JsonValues.Shown(id)}\" is registered on several nodes; name one in the {RegistrationVersion.NodeHeader} header"),
        };

    /// <summary>On an agent's node only the self-registered entries are in scope; the agent would undo a change to its own.</summary>
    private T? OnNamedNode<T>(ApiContext context, Func<string, T?> onNode, Func<IEnumerable<T>> inScope)
        where T : class =>
        onNode(CallerNode.Named(context)) is { } found
        && (!AgentNodes.Is(state.View.Catalog.Node(CallerNode.Named(context))) || inScope().Contains(found))
            ? found
            : null;

    private IEnumerable<ServiceInstance> Remote(CatalogView catalog, ApiContext context)
    {
        var named = CallerNode.Named(context);
        var hosts = (named.Length > 0 ? new[] { catalog.Node(named) }.OfType<Node>() : catalog.Nodes)
            .Where(WorkloadNodes.Is);
        return AppChecks(catalog, context).Where(c => c.Node != state.NodeName)
            .SelectMany(c => SidecarTranslator.WithSidecar(catalog, c.Node, c.ServiceId).Select(id => catalog.Instance(c.Node, id)!))
            .Concat(hosts.SelectMany(host => catalog.InstancesOn(host.Name))).DistinctBy(s => (s.Node, s.Id));
    }

    private IEnumerable<HealthCheck> RemoteChecks(CatalogView catalog, ApiContext context) =>
        Remote(catalog, context).SelectMany(s => catalog.ChecksOf(s.Node, s.Id)).Where(c => c.ServiceId.Length > 0);
}
