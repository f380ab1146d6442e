using System.Collections.Concurrent;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Directories;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Diagnosis;

/// <summary>Answers questions about one state with the code that translates it for proxies. It ignores their ACL tokens.</summary>
public sealed class UpstreamResolver(StateView view, DiscoveryOptions options)
{
    /// <summary>How <see cref="Health"/> ends a reason, after the name of a datacenter.</summary>
    public const string NoMeshGateway = "has no healthy mesh gateway";

    private readonly ResourceCache _cache = new();
    private readonly ConcurrentDictionary<(string, RouteBackend?), List<Endpoint>> _healthy = new();
    private readonly ConcurrentDictionary<string, IntentionPolicy> _policies = new();
    private readonly ConcurrentDictionary<(string Name, DiscoveryOptions Options), GatewayPaths> _gateways = new();
    private readonly TrustDomain _domain = TrustDomain.ForCluster(view.Ca?.ClusterId ?? Guid.Empty);

    public PathNormalizer Normalizer => PathNormalizer.Of(ListenerTranslator.Normalization(view));

    /// <summary>The zone of an instance; empty if it has none.</summary>
    public string ZoneOf(ServiceInstance instance) => LocalityTranslator.Of(view, instance).Zone;

    /// <summary>The remote services needed to evaluate a cluster.</summary>
    public IEnumerable<RemoteService> Needs(ClusterTarget target) =>
        target.Peer.Length > 0 || target.IsIn(options.Datacenter) ? [] : RemoteEndpoints.Needs(target);

    /// <summary>The upstreams of a sidecar, or the services that an ingress gateway's entry names.</summary>
    public IEnumerable<UpstreamPath> Declared(ServiceInstance proxy) => proxy.Kind switch
    {
        ServiceKind.ConnectProxy when SpecOf(proxy) is { } spec => spec.Upstreams.Select(
            u => PathOf($"{u.Address}:{u.Port}", OutboundTranslator.ChainOf(view, spec, u.Target, _domain, _cache))),
        ServiceKind.IngressGateway =>
            GatewayLink.Of(view, proxy.Name).Where(link => !link.FromWildcard).Select(PathOf).Concat(Routes(proxy).Backends),
        _ => [],
    };

    /// <summary>The path to a service that a proxy reaches without declaring it; null if there is none.</summary>
    public UpstreamPath? Implied(ServiceInstance proxy, string destination)
    {
        if (proxy.Kind == ServiceKind.IngressGateway)
            return GatewayLink.Of(view, proxy.Name).Where(link => link.Service == destination).Select(PathOf).FirstOrDefault();
        if (SpecOf(proxy) is not { } spec || CaptureTranslator.Of(view.Config, spec.Service, proxy.Proxy!) is not { } capture)
            return null;
        var chain = OutboundTranslator.ChainOf(view, spec, UpstreamTarget.Of(destination, options.Datacenter), _domain, _cache);
        var isUnlisted = GatewayLink.GatewaysTo(view, destination).Any() && !VirtualServices.Contains(view, destination);
        if (proxy.IsProxyless())
        {
            return isUnlisted || Destinations.Contains(view, destination)
                ? null
                : PathOf("xDS", chain) with { Protocol = ServiceProtocol.Grpc };
        }

        if (Destinations.Contains(view, destination))
            return DestinationsOf(spec.Service).Any(r => r.Service == destination) ? PathOf(UpstreamPath.Captured, chain) : null;
        if (isUnlisted && proxy.IsInProcess() && (spec.IsPod || !AbsentServices.IsDeclared(view, destination)))
            return null;
        var isMeshed = chain.Clusters.Any(c => !c.IsIn(options.Datacenter) || _cache.Facts(view, c.Service).IsMeshed);
        var isExcluded = spec.IsPod && chain is { Table: null, Clusters: [var only] }
            && Healthy(only) is [_, ..] pods && pods.TrueForAll(e => e.IsExcluded());
        var isByAddress = !isMeshed && !_cache.Facts(view, destination).HasUnmeshedPods
            && EndpointsTranslator.Translate(view, destination).Any(e => e.Pod is { AcceptsAnyPort: true });
        var passthrough = capture.MeshOnly ? Passthrough.None
            : !isMeshed && !isByAddress ? Passthrough.NoSidecar
            : isExcluded ? Passthrough.ExcludedPort
            : spec.IsPod && IsPermissive(destination) && !_cache.Scope(view, spec, _domain).Services.Contains(destination)
                ? Passthrough.Permissive
            : Passthrough.None;
        return PathOf(UpstreamPath.Captured, chain) with { Passthrough = passthrough, IsByAddress = isByAddress };
    }

    public GatewayPaths Routes(ServiceInstance gateway) => _gateways.GetOrAdd(
        (gateway.Name, options.InClusterOf(view.Catalog, gateway)),
        key => new(new GatewayRoutes(view, key.Name, key.Options, _domain, _cache)));

    /// <summary>The healthy endpoints of a gateway's backend that have no sidecar.</summary>
    public int Plaintext(ClusterTarget target) => target.Backend is null ? 0 : Healthy(target).Count(e => e.IsPlaintext);

    /// <summary>The settings of a path that a proxyless caller does not apply.</summary>
    public IReadOnlyList<string> IgnoredWithoutProxy(string caller, UpstreamPath path) => ProxylessRoutes.Ignored(
        path.Rules,
        path.Clusters.Select(target => ClusterRules.Of(view.Config, caller, target.PeeredService).Apply(new Cluster
        {
            Name = target.Name,
            Service = target.Service,
            Datacenter = target.Datacenter,
            Sni = "",
            Identity = SpiffeId.ForService(_domain, target.Datacenter, target.Service),
            ConnectTimeout = target.ConnectTimeout,
        })));

    /// <summary>The settings of a sidecar's or an xDS agent's own service, as it receives them; null if they are invalid.</summary>
    public InboundListener? Inbound(ServiceInstance proxy)
    {
        var translation = ProxyTranslator.Translate(view, proxy.Node, proxy.Id, options, _cache, supportsDirectory: true);
        return translation?.Resources.Of(Wire.V1.ResourceType.Listener).GetValueOrDefault(ResourceNames.Inbound) is { } resource
            && ListenerMapping.TryRead(resource.Name, resource.Wire.Body, out var listener) is null
            ? listener!.Inbound
            : null;
    }

    public bool IsTransparent(ServiceInstance proxy) =>
        SpecOf(proxy) is { } spec && CaptureTranslator.Of(view.Config, spec.Service, proxy.Proxy!) is not null;

    /// <inheritdoc cref="EgressPolicy.Routes"/>
    public IReadOnlyList<DestinationRoute> DestinationsOf(string caller) =>
        EgressPolicy.Routes(view, caller, options.Datacenter, name => _cache.Policy(view, name, options.DefaultAllow));

    /// <summary>The listeners of an ingress gateway, as it receives them.</summary>
    public IReadOnlyList<IngressPort> Listeners(ServiceInstance gateway) =>
        ProxyTranslator.Translate(view, gateway.Node, gateway.Id, options, _cache)?.Resources.Of(Wire.V1.ResourceType.Listener)
            .GetValueOrDefault(ResourceNames.Gateway) is { } resource
        && ListenerMapping.TryRead(resource.Name, resource.Wire.Body, out var listener) is null
            ? listener!.Gateway!.Ingress
            : [];

    /// <summary>The callers that internalTrafficPolicy Local keeps away from all healthy endpoints of a cluster.</summary>
    public List<ServiceInstance> WithoutLocalEndpoint(ClusterTarget target, IEnumerable<ServiceInstance> callers) =>
    [
        .. from caller in callers
           let node = view.Catalog.Node(caller.Node)?.Meta.GetValueOrDefault(KubernetesCatalog.HostKey)
           where node is not null && Healthy(target) is [_, ..] endpoints && endpoints.TrueForAll(e => e.IsForOtherNode(node))
           select caller,
    ];

    /// <summary>The path that a caller without settings of its own would have.</summary>
    public UpstreamPath Default(string destination) =>
        PathOf("", _cache.Chain(view, UpstreamTarget.Of(destination, options.Datacenter), _domain));

    /// <summary>What a cluster's own proxies take its traffic for, whatever the caller declares. Auto if they detect it.</summary>
    public ServiceProtocol InboundProtocol(ClusterTarget target)
    {
        if (target.Peer.Length > 0)
            return ServiceProtocol.Auto;
        var registered = target.IsIn(options.Datacenter) ? _cache.Facts(view, target.Service).Protocol : ServiceProtocol.Auto;
        return InboundSettings.ProtocolOf(view.Config, new() { DestinationServiceName = target.Service, Protocol = registered });
    }

    /// <summary>The path of a peer's calls, to which only the default subset applies.</summary>
    public UpstreamPath Exported(string service)
    {
        var subset = view.Config.Resolver(service)?.DefaultSubset ?? "";
        var target = ClusterTarget.AllOf(view.Config, service, options.Datacenter).First(t => t.SubsetName == subset);
        return new UpstreamPath("the mesh gateway", Default(service).Protocol, [target], null);
    }

    /// <summary>The number of ready endpoints and, if that is 0, the reason: locally one of <see cref="EmptyReason"/>.</summary>
    public (int Healthy, string Reason) Health(ClusterTarget target, RemoteView remote)
    {
        if (target.IsIn(options.Datacenter))
        {
            var healthy = Healthy(target).Count;
            return (healthy, healthy > 0 ? "" : EmptyReason.Of(view, target, null));
        }

        if (target.Peer.Length > 0)
        {
            var (endpoints, reason) = ImportTranslator.Endpoints(view, target);
            return endpoints.Count(EndpointsTranslator.IsHealthy) is > 0 and var ready ? (ready, "") : (0, reason);
        }

        if (!remote.Datacenters.Contains(target.Datacenter))
            return (0, $"the datacenter {target.Datacenter} is unknown");
        if (!remote.Services.TryGetValue(target.Remote, out var instances))
            return (0, $"the servers of {target.Datacenter} do not respond");
        if (!instances.Any(EndpointsTranslator.IsHealthy))
            return (0, $"{target.Datacenter} has no healthy instance");

        // In the mode local, a call passes the gateways of both datacenters.
        var farGateways = remote.Services.GetValueOrDefault(RemoteService.GatewaysOf(target.Datacenter));
        if (target.MeshGateway == RemoteEndpoints.Local && farGateways is { IsDefault: false, IsEmpty: true })
            return (0, $"{target.Datacenter} {NoMeshGateway}");
        return RemoteEndpoints.Of(view, target, remote, new ServiceVisibility(view, "", null, options, _cache)).IsDefaultOrEmpty
            ? (0, $"{(target.MeshGateway == "local" ? options.Datacenter : target.Datacenter)} {NoMeshGateway}")
            : (instances.Count(EndpointsTranslator.IsHealthy), "");
    }

    /// <summary>The number of endpoints that the servers have lost contact with, which proxies use as a last resort.</summary>
    public int Silent(ClusterTarget target, RemoteView remote) => target.IsIn(options.Datacenter)
        ? EndpointsTranslator.Translate(view, target.Service, target.Subset).Count(e => e.IsSilent)
        : (target.Peer.Length > 0
            ? ImportTranslator.Endpoints(view, target).Endpoints
            : remote.Services.GetValueOrDefault(target.Remote, []))
            .Count(e => e.IsSilent);

    /// <summary>The number of endpoints in this datacenter that are ready, except that their version has not been released.</summary>
    public int Held(ClusterTarget target) =>
        target.IsIn(options.Datacenter) && view.Catalog.ConnectInstances(target.Service).Any(instance => instance.IsGuarded())
            ? EndpointsTranslator.OfBackend(view, target).Count(endpoint => endpoint.IsHeld)
            : 0;

    /// <summary>The intention decision for a caller, for each identity in a cluster.</summary>
    public IEnumerable<(string Destination, IntentionDecision Decision)> Decide(string source, ClusterTarget target) =>
        ServiceVisibility.IdentitiesOf(view, target, options.Datacenter, _cache)
            .Where(_ => target.Peer.Length == 0 && (Plaintext(target) == 0 || Plaintext(target) < Healthy(target).Count))
            .Select(identity => (identity, PolicyOf(identity).Decide(source)));

    /// <summary>Every shared limit that matches a request applies, but only the first matching one of each instance.</summary>
    public (IReadOnlyList<RateLimitRule> Shared, IReadOnlyList<RateLimitRule> PerInstance) RateLimits(string service) =>
        RateLimitsTranslator.Limits(view, service);

    public IntentionPolicy PolicyOf(string identity) =>
        _policies.GetOrAdd(identity, id => SidecarPolicy.Of(view, id, options.DefaultAllow));

    public UpstreamResolver For(StateView other) => new(other, options);

    /// <summary>The versions of a proxy's resources, without the clusters and endpoints of other services than these.</summary>
    public HashSet<string> ResourceVersions(ServiceInstance proxy, IEnumerable<string> services)
    {
        var resources = ProxyTranslator.Translate(view, proxy.Node, proxy.Id, options, _cache)?.Resources ?? Resources.ResourceSet.Empty;
        var clusters = services.Select(service => "." + ResourceNames.ClusterOf(service, datacenter: "")).ToList();
        return
        [
            .. from type in Enum.GetValues<Wire.V1.ResourceType>()
               from resource in resources.Of(type).Values
               where type is not (Wire.V1.ResourceType.Cluster or Wire.V1.ResourceType.Endpoints)
                   || clusters.Exists(cluster => $".{resource.Name}".Contains(cluster, StringComparison.Ordinal))
               select $"{type} {resource.Name} {resource.Version}",
        ];
    }

    /// <summary>Empty for a cluster in another datacenter.</summary>
    private List<Endpoint> Healthy(ClusterTarget target) => !target.IsIn(options.Datacenter) ? [] : _healthy.GetOrAdd(
        (target.Name, target.Backend), _ => [.. EndpointsTranslator.OfBackend(view, target).Where(EndpointsTranslator.IsHealthy)]);

    /// <summary>Whether all of a service's instances are permissive pods. The mode is on each pod's own record.</summary>
    private bool IsPermissive(string service) =>
        (from record in view.Catalog.ConnectInstances(service)
         let identity = PodRecords.IdentityOf(view.Catalog, record, service)
         select PodRecords.IsOnPod(view.Catalog, record) && view.Catalog.InstancesOn(record.Node).Any(
             own => own.Proxy?.DestinationServiceName == identity && InboundSettings.IsPermissive(view.Config, identity, own, isPod: true)))
        .Distinct().SequenceEqual([true]);

    private OutboundSpec? SpecOf(ServiceInstance instance) => instance is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy }
        ? OutboundSpec.Of(proxy, PodRecords.IsOnPod(view.Catalog, instance), captures: false, options.InClusterOf(view.Catalog, instance))
        : null;

    private UpstreamPath PathOf(GatewayLink link)
    {
        var protocol = Enum.TryParse<ServiceProtocol>(link.Protocol, ignoreCase: true, out var parsed) ? parsed : ServiceProtocol.Tcp;
        var target = new UpstreamTarget(link.Service, options.Datacenter, protocol, TimeSpan.Zero);
        return PathOf($"port {link.Port}", _cache.Chain(view, target, _domain)) with { IngressPort = link.Port };
    }

    private UpstreamPath PathOf(string listener, UpstreamChain chain)
    {
        var own = chain.Clusters[0];
        var registered = own.Datacenter == options.Datacenter ? _cache.Facts(view, own.PeeredService).Protocol : default;
        return new UpstreamPath(listener, chain.ProtocolWith(registered), chain.Clusters, chain.Table);
    }
}
