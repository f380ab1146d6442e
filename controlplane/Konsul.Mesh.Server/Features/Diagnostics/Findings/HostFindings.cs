using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>What goes wrong between the sidecars and apps that share a host.</summary>
internal sealed class HostFindings(MeshFacts facts)
{
    /// <summary>Sentences that name the neighbors which are registered with one of a sidecar's upstream ports.</summary>
    public IEnumerable<string> PortOwners(ServiceInstance proxy) =>
        from port in UpstreamPorts(proxy)
        from neighbor in NeighborsOf(proxy)
        let offersIt = UpstreamPorts(neighbor).Contains(port)
        where offersIt || neighbor.Proxy!.LocalServicePort == port
        let service = MeshFacts.ServiceOf(neighbor)
        select !offersIt ? $"On {proxy.Node}, port {port} is that of the app {service}."
            : neighbor.AppUser() is null
            ? $"On {proxy.Node}, the sidecar of {service} has an upstream on port {port} too, so both apps may be calling as {service}."
            : $"On {proxy.Node}, the sidecar of {service} has an upstream on port {port} too.";

    /// <summary>The sidecars cannot tell such apps apart.</summary>
    public IEnumerable<Finding> SharedUsers(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        let user = proxy.AppUser()
        where user is not null
        from neighbor in NeighborsOf(proxy)
        where neighbor.AppUser() == user && MeshFacts.ServiceOf(neighbor) != MeshFacts.ServiceOf(proxy)
        select Finding.Warning(
            $"On {proxy.Node}, it shares the user {user} with {MeshFacts.ServiceOf(neighbor)}, so each app can call as the other.",
            "Run each app as a user of its own, and set that as `app_user` of its sidecar.");

    /// <summary>With its user's rule a sidecar works beside an app on its port, but takes that port if it starts first.</summary>
    public IEnumerable<Finding> PortsOfApps(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        where proxy.AppUser() is not null
        from neighbor in NeighborsOf(proxy)
        let port = neighbor.Proxy!.LocalServicePort
        where UpstreamPorts(proxy).Contains(port) && neighbor.Proxy!.LocalServiceAddress is "127.0.0.1" or "localhost"
        select Finding.Warning(
            $"On {proxy.Node}, its upstream and the app {MeshFacts.ServiceOf(neighbor)} both have port {port}. "
            + "That app cannot start after this sidecar.",
            "Move that app to another port, and change the `service_port` of its sidecar. Its callers need no change.");

    private static IEnumerable<int> UpstreamPorts(ServiceInstance proxy) => proxy.Proxy?.Upstreams.Select(up => up.LocalBindPort) ?? [];

    /// <summary>The other sidecars at the same address. Containers on one node have addresses, and so ports, of their own.</summary>
    private IEnumerable<ServiceInstance> NeighborsOf(ServiceInstance proxy) =>
        from other in facts.View.Catalog.InstancesOn(proxy.Node)
        where other is { Kind: ServiceKind.ConnectProxy, Proxy: not null } && other.Id != proxy.Id && other.Address == proxy.Address
        where facts.IsProxy(other) && facts.Sees.Node(other.Node) && facts.Sees.Service(MeshFacts.ServiceOf(other))
        select other;
}
