using System.Net;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary><c>/v1/mesh/targets</c>: what Prometheus should scrape. It works without a leader, which is when metrics matter most.</summary>
/// <remarks>
/// A proxy that registers itself has its address in the catalog, so it stays a target after it has died, and an alert can say so. Another
/// one is a target while it is connected, unless its registration has that metadata too.
/// </remarks>
internal sealed class TargetEndpoints(
    ReplicatedState state, DiscoveryService discovery, Func<CancellationToken, Task<List<ProxyConnection>>> listConnected) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(ProxyRoutes.Targets.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, TargetsAsync)];

    private static string ServiceOf(ServiceInstance proxy) =>
        proxy is { Kind: ServiceKind.ConnectProxy, Proxy: { } sidecar } ? sidecar.DestinationServiceName : proxy.QualifiedName;

    private static string? RegisteredAddress(ServiceInstance proxy) =>
        HostPort.TryParse(proxy.Meta.GetValueOrDefault(ProxyMeta.MetricsAddressKey), out var address) && address.Host.Length > 0
            ? address.ToString()
            : null;

    private static string? ReportedAddress(StateView view, ServiceInstance proxy, ProxyConnection? connection)
    {
        var host = proxy.Address.Length > 0 ? proxy.Address : view.Catalog.Node(proxy.Node)?.Address;
        return host is { Length: > 0 } && IPEndPoint.TryParse(connection?.MetricsAddress ?? "", out var listened)
            ? ListenAddress.AsDialed(listened, host)
            : null;
    }

    private async Task TargetsAsync(ApiContext context)
    {
        var view = state.View;
        var proxies = view.Catalog.AllInstances
            .Where(instance => instance.Kind != ServiceKind.Typical)
            .Where(proxy => context.Namespace.Length == 0 || context.Includes(QualifiedName.NamespaceOf(ServiceOf(proxy))))
            .Where(proxy => context.Sees.Node(proxy.Node) && context.Sees.Service(ServiceOf(proxy)))
            .ToList();
        var connected = proxies.TrueForAll(proxy => RegisteredAddress(proxy) is not null) ? [] : await listConnected(context.Aborted);
        var connections = connected.ToLookup(connection => (connection.Node, connection.ProxyId));

        var resolver = new UpstreamResolver(view, discovery.Options);
        var ofServers = view.Cluster.Servers.Where(server => server.GrpcAddress.Length > 0 && context.Sees.Node(server.Name));
        var ofProxies =
            from proxy in proxies
            let address = RegisteredAddress(proxy) ?? ReportedAddress(view, proxy, connections[(proxy.Node, proxy.Id)].LastOrDefault())
            where address is not null
            select TargetOf(proxy, address, resolver.ZoneOf(proxy));
        ScrapeTarget[] targets = [.. ofServers.Select(TargetOf), .. ofProxies];

        // Prometheus would silently drop all its targets for an empty list. After an error it keeps them, and logs why.
        if (targets.Length == 0)
            context.Access.Require(AclResource.Node, AclAccess.Read, "");
        await context.JsonAsync(targets, MeshJson.Default.IReadOnlyListScrapeTarget);
    }

    /// <summary>The gRPC port serves the HTTP API over TLS, and is the one that other hosts can reach.</summary>
    private ScrapeTarget TargetOf(ServerMember server)
    {
        var labels = LabelsOf("konsul-server", server.Name);
        labels["__scheme__"] = "https";
        return new ScrapeTarget { Targets = [server.GrpcAddress], Labels = labels };
    }

    private ScrapeTarget TargetOf(ServiceInstance proxy, string address, string zone)
    {
        var labels = LabelsOf("konsul-proxy", $"{proxy.Node}/{proxy.Id}");
        labels["__meta_konsul_service"] = ServiceOf(proxy);
        labels["__meta_konsul_node"] = proxy.Node;
        if (zone.Length > 0)
            labels["zone"] = zone;
        return new ScrapeTarget { Targets = [address], Labels = labels };
    }

    private Dictionary<string, string> LabelsOf(string job, string instance) =>
        new() { ["job"] = job, ["instance"] = instance, ["datacenter"] = discovery.Options.Datacenter };
}
