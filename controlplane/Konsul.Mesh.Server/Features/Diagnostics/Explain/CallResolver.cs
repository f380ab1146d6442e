using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Turns the two names that a user gave into a <see cref="ResolvedCall"/>. It judges nothing; the steps do.</summary>
internal static class CallResolver
{
    public static ResolvedCall Resolve(MeshFacts facts, string source, string destination, CallQuery query)
    {
        // Pods call under their service account's name, whichever Service selects them.
        var identity = facts.Aliases.Resolve(source, facts.Sees);
        var proxies = ProxiesOf(facts, identity);

        var address = ExternalHost.Parse(destination);
        if (address is var (host, port))
            destination = EgressServiceOf(facts, identity, proxies, host, port) ?? destination;

        // The proxies of one service may be configured differently. The first one that has the upstream stands for all of them.
        var upstreams = UpstreamsOf(facts, proxies, destination, isByAddress: address is not null);
        IngressMatch? ingress = null;
        UpstreamPath path;
        if (upstreams.Count == 0)
            path = PeeredName.IsPeered(source) ? facts.Resolver.Exported(destination) : facts.Resolver.Default(destination);
        else
            (path, ingress) = ThroughListener(facts, upstreams[0], destination, query);

        SimulatedRequest? request = null;
        if (path.Protocol != ServiceProtocol.Tcp)
        {
            var hasLocalPort = path.Listener.Contains(':');
            var authority = ingress?.Authority ?? address?.Host ?? (hasLocalPort ? path.Listener : destination);
            request = SimulatedRequest.Of(query, authority).Normalize(facts.Resolver.Normalizer, identity);
            if (ingress is not null)
                request = request.Over(ingress.Listener.Tls is null ? "http" : "https");
        }

        return new ResolvedCall
        {
            Source = identity,
            Destination = destination,
            ExternalAddress = address,
            Query = query,
            SourceProxies = proxies,
            ProxiesWithUpstream = upstreams.ConvertAll(upstream => upstream.Proxy),
            Path = path,
            Ingress = ingress,
            Request = request,
        };
    }

    /// <summary>A pod's one sidecar has a record for each Service that selects the pod. Its own record is preferred to those.</summary>
    private static List<ServiceInstance> ProxiesOf(MeshFacts facts, string service)
    {
        var records = facts.ProxiesOf(service);
        var processes = records.FindAll(facts.IsProxy);
        return processes.Count > 0 ? processes : records;
    }

    /// <summary>The service whose egress Destination matches an address. Only a transparent proxy sees such calls.</summary>
    private static string? EgressServiceOf(MeshFacts facts, string source, List<ServiceInstance> proxies, string host, int port)
    {
        if (!proxies.Exists(facts.Resolver.IsTransparent))
            return null;
        var route = DestinationRoute.Find(facts.Resolver.DestinationsOf(source), host, port);
        return route is not null && facts.Sees.Service(route.Service) ? route.Service : null;
    }

    /// <param name="isByAddress">A call to an external address does not use the local port of a declared upstream.</param>
    private static List<Upstream> UpstreamsOf(MeshFacts facts, List<ServiceInstance> proxies, string destination, bool isByAddress)
    {
        var upstreams = new List<Upstream>();
        foreach (var proxy in proxies)
        {
            var declared = isByAddress ? null : DeclaredPath(facts, proxy, destination);
            var path = declared ?? facts.Resolver.Implied(proxy, destination);
            if (path is not null)
                upstreams.Add(new Upstream(proxy, path));
        }

        return upstreams;
    }

    /// <summary>A proxy may declare a service several times. This datacenter is preferred to another, and then HTTP to TCP.</summary>
    private static UpstreamPath? DeclaredPath(MeshFacts facts, ServiceInstance proxy, string destination) =>
        facts.Resolver.Declared(proxy)
            .Where(path => path.Service == destination)
            .OrderByDescending(path => path.Datacenter == facts.Datacenter)
            .ThenByDescending(path => path.Protocol != ServiceProtocol.Tcp)
            .FirstOrDefault();

    /// <summary>On an ingress gateway the request's host and path choose among the listeners and routes. A sidecar has no choice.</summary>
    private static (UpstreamPath, IngressMatch?) ThroughListener(MeshFacts facts, Upstream upstream, string destination, CallQuery query)
    {
        var (proxy, path) = upstream;
        var isGatewayApiBackend = path.Clusters[0].Backend is not null;
        if (isGatewayApiBackend)
            return IngressMatch.OfRoutes(facts.Resolver, proxy, path, query);
        if (proxy.Kind != ServiceKind.IngressGateway)
            return (path, null);

        // The ingress-gateway entry may list the service on several listeners. The best one fits the Host header.
        var listeners = facts.Resolver.Listeners(proxy);
        var candidates = facts.Resolver.Declared(proxy).Where(declared => declared.Service == destination).Append(path);
        return candidates
            .Select(candidate => (Path: candidate, Match: IngressMatch.Of(listeners, candidate, query.Host)))
            .OrderByDescending(candidate => candidate.Match?.Host is not null)
            .ThenByDescending(candidate => HostNamesPortOf(candidate.Path))
            .ThenByDescending(candidate => candidate.Path.Protocol != ServiceProtocol.Tcp)
            .First();

        bool HostNamesPortOf(UpstreamPath candidate) =>
            query.Host is { } host && host.EndsWith($":{candidate.IngressPort}", StringComparison.Ordinal);
    }

    private sealed record Upstream(ServiceInstance Proxy, UpstreamPath Path);
}
