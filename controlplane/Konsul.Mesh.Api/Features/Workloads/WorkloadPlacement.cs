using System.Collections.Immutable;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>Where a self-registration goes in the catalog: its node, its sidecar's port, and the entries that it replaces. Pure.</summary>
internal static class WorkloadPlacement
{
    /// <summary>
    /// The node to write; null to leave it. A missing node is created. Its address follows its only workload, since a StatefulSet's
    /// pod keeps its name and changes its address. Nodes that something else registered are never changed.
    /// </summary>
    public static Node? NodeFor(CatalogView catalog, ImmutableArray<ServiceInstance> services, string datacenter)
    {
        var service = services[0];
        if (catalog.Node(service.Node) is not { } node)
            return NewNode(service.Node, service.Address, datacenter);

        var isOwn = CatalogPermissions.AreAloneOn(catalog, node, services);
        return isOwn && node.Address != service.Address ? node with { Address = service.Address } : null;
    }

    public static Node NewNode(string name, string address, string datacenter) => new()
    {
        Name = name,
        Address = address,
        Datacenter = datacenter,
        Meta = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add(WorkloadNodes.MetaKey, "true"),
    };

    /// <summary>The same instance on a server's node, where a 0.1.0 proxy or server registered it.</summary>
    public static IEnumerable<Deregister> Superseded(StateView view, ServiceInstance service) =>
        from node in view.Cluster.Servers.Select(s => s.Name).Distinct()
        where node != service.Node && WorkloadChecks.Of(view.Catalog, node, service.Id) is { Definition.DeregisterCriticalServiceAfter.Ticks: > 0 }
        let old = view.Catalog.Instance(node, service.Id)!
        where (old.QualifiedName, old.Address) == (service.QualifiedName, service.Address)
        select new Deregister { Node = node, ServiceIds = [.. SidecarTranslator.WithSidecar(view.Catalog, node, service.Id)] };

    /// <summary>
    /// Ports are allotted per node, lowest first. A workload on a server's machine but under another node name would collide with
    /// that node's sidecars, so it takes a port from the upper half, starting from a hash so that concurrent registrations differ.
    /// So does a workload on the node of an agent, which allots ports itself.
    /// </summary>
    public static ServiceInstance WithPort(StateView view, ServiceInstance sidecar)
    {
        const int Half = (SidecarPorts.Last - SidecarPorts.First + 1) / 2;
        if (sidecar is not { Kind: ServiceKind.ConnectProxy, Port: 0 } || view.Catalog.Instance(sidecar.Node, sidecar.Id) is not null)
            return sidecar;
        var isLoopback = new HostPort(sidecar.Address, 0).IsLoopback;
        var neighbors = view.Cluster.Servers.Select(s => s.Name)
            .Where(n => n != sidecar.Node && (isLoopback || view.Catalog.Node(n)?.Address == sidecar.Address)).ToList();
        if (neighbors.Count == 0 && !AgentNodes.Is(view.Catalog.Node(sidecar.Node)))
            return sidecar;
        var taken = neighbors.Append(sidecar.Node).SelectMany(view.Catalog.InstancesOn).Select(i => i.Port).ToHashSet();
        var start = $"{sidecar.Node}/{sidecar.Id}".Aggregate(0, (hash, c) => ((hash * 31) + c) % Half);
        var candidates = Enumerable.Range(start, Half).Select(i => SidecarPorts.Last - (i % Half));
        return sidecar with { Port = candidates.FirstOrDefault(port => !taken.Contains(port)) };
    }
}
