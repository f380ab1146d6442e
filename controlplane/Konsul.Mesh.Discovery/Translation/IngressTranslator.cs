using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Gateway = Konsul.Mesh.Model.Snapshots.Gateway;
using IngressHost = Konsul.Mesh.Model.Snapshots.IngressHost;
using IngressPort = Konsul.Mesh.Model.Snapshots.IngressPort;
using Intention = Konsul.Mesh.Model.Intentions.Intention;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates an ingress gateway's entry to listeners, hosts and their backend services.</summary>
internal static class IngressTranslator
{
    private const string Any = "*";

    public static ProxyTranslation Translate(
        StateView view, ServiceInstance gateway, TrustDomain domain, DiscoveryOptions options, ResourceCache cache, ReadAccess? access,
        RemoteView remote)
    {
        var entry = view.Config.Find(IngressGateway.KindWord, gateway.Name) as IngressGateway ?? new IngressGateway { Name = gateway.Name };
        var topics = new HashSet<Topic>(ProxyTranslator.RegistrationTopics(gateway.Node, gateway.Id))
        {
            Topic.ConfigEntry(IngressGateway.KindWord, gateway.Name), Topic.ConfigEntry(MeshConfig.KindWord, MeshConfig.KindWord), Topic.Service(gateway.Name),
            Topic.Chain(gateway.Name),
            Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        };
        topics.UnionWith(IntentionsTranslator.Topics(gateway.Name));
        topics.UnionWith(RateLimitsTranslator.Topics(view, gateway.Name));
        if (entry.Listeners.Any(l => l.Services.Any(s => Intention.IsWildcard(s.Name))))
        {
            topics.Add(Topic.Services);
        }

        var reached = new ReachableServices(gateway.Name, new ServiceVisibility(view, gateway.Name, access, options, cache));
        var links = GatewayLink.Of(view, gateway.Name).ToLookup(l => l.Port);
        var routes = new GatewayRoutes(view, gateway.Name, options, domain, cache);
        routes.AddTo(reached);
        var side = new Gateway
        {
            Address = ListenerTranslator.BindAddress(gateway),
            Normalization = ListenerTranslator.Normalization(view),
            Names = IngressNames.Of(entry, options.Datacenter),
            Place = LocalityTranslator.OfGateway(view, gateway),
            AccessLogs = view.Config.ProxyDefaults()?.AccessLogs,
            Checks = ExternalChecks.OfIngress(view.Config, gateway.Name),
            TokenProviders = [.. entry.TokenProviders().Distinct().Order(StringComparer.Ordinal).Select(n => view.Config.Find(JwtProvider.KindWord, n)).OfType<JwtProvider>()],
            Ingress = [.. routes.Ports.Concat(entry.Listeners.Select(l => Port(l, Hosts(l)))).DistinctBy(port => port.Port)],
        };
        List<EncodedResource> resources =
        [
            cache.TrustBundle(view, domain, options.AllowsTls12),
            .. routes.Tables.Select(cache.RouteTable),
            .. routes.AuthorizerRoutes.Select(cache.Route),
            cache.Intentions(view, gateway.Name, options.DefaultAllow),
            .. RateLimitsTranslator.Translate(view, gateway.Name, () => IngressGateways.CountHealthy(view, gateway.Name)),
            new EncodedResource(ResourceType.Listener, ResourceNames.Gateway, GatewayMapping.ToWire(side, gateway.Name)),
        ];
        var checks = side.Checks.Concat(entry.Authorizers().Select(ExternalCheck.Of));
        resources.AddRange(new AuthorizerTranslator(view, gateway.Name, domain, options, cache).Reach(checks, reached));
        topics.Add(Topic.ConfigEntry(ServiceDefaults.KindWord, gateway.Name));
        reached.EvaluateIntentions(view, options, cache, remote);
        return reached.Complete(
            resources, topics, view, domain, options, cache, remote, (service, rules) => Limited(entry, service, rules));

        IngressPort Port(IngressListener listener, IEnumerable<IngressHost> hosts) =>
            new(listener.Port, ProtocolOf(listener), entry.TlsOf(listener), [.. ByPort(hosts)]);

        IEnumerable<IngressHost> Hosts(IngressListener listener)
        {
            var protocol = ProtocolOf(listener);
            foreach (var link in links[listener.Port])
            {
                var target = new UpstreamTarget(link.Service, options.Datacenter, protocol, TimeSpan.Zero);
                if (link.FromWildcard && !view.Catalog.ConnectInstances(link.Service).Any())
                {
                    // Skip services without a sidecar: they have no mesh identity to verify.
                    continue;
                }

                var chain = cache.Chain(view, ClusterRules.Of(view.Config, gateway.Name, link.Service).Complete(target, ""), domain);
                reached.Add(chain, protocol);
                var written = Written(listener.Services, link.Service)!;
                foreach (var host in HostsOf(link, listener, protocol))
                {
                    yield return new IngressHost(host, chain.Cluster)
                    {
                        CertFile = written.Tls?.CertFile ?? "",
                        KeyFile = written.Tls?.KeyFile ?? "",
                        RequestHeaders = written.RequestHeaders,
                        ResponseHeaders = written.ResponseHeaders,
                        Edge = written.Edge,
                        Permission = written.Jwt is null && listener.Jwt is null ? null : new IntentionPermission { Action = "allow", Jwt = written.Jwt, CommonJwt = listener.Jwt },
                    };
                }
            }
        }
    }

    /// <summary>Each name matches on any port. Its other services get their own ports.</summary>
    private static IEnumerable<IngressHost> ByPort(IEnumerable<IngressHost> hosts) =>
        from named in hosts.DistinctBy(h => h.Host).GroupBy(h => IngressNames.WithoutPort(h.Host))
        let anyPort = named.FirstOrDefault(h => h.Host == named.Key) ?? named.First() with { Host = named.Key }
        from host in named.Where(h => h.Cluster != anyPort.Cluster).Prepend(anyPort)
        select host;

    private static IEnumerable<string> HostsOf(GatewayLink link, IngressListener listener, ServiceProtocol protocol) =>
        protocol == ServiceProtocol.Tcp ? [Any]
        : link.Hosts.IsEmpty ? [DefaultHost(link.Service).ToLowerInvariant()]
        : link.Hosts.Where(host => !YieldsToAnotherSpelling(host, listener)).Select(HostSpelling.Normalize);

    /// <summary>An earlier release could store a host in two spellings, and routed by the normal one.</summary>
    private static bool YieldsToAnotherSpelling(string host, IngressListener listener) =>
        HostSpelling.Normalize(host) is var normal && !normal.Equals(host, StringComparison.OrdinalIgnoreCase)
        && listener.Services.Any(service => service.Hosts.Contains(normal, StringComparer.OrdinalIgnoreCase));

    private static string DefaultHost(string service) =>
        QualifiedName.Split(service) is (not Names.DefaultNamespace and var ns, var name)
            ? $"{name}.ingress.{ns}.*"
            : $"{service}.ingress.*";

    /// <summary>The service's own item, else the wildcard that covers it.</summary>
    private static IngressService? Written(IReadOnlyList<IngressService> services, string service) =>
        services.FirstOrDefault(s => s.Name == service) ?? services.FirstOrDefault(s => Intention.Covers(s.Name, service));

    /// <summary>
    /// The entry's per-service or default limits override the gateway's service-defaults. A service on several listeners uses the first
    /// one's limits, because they share its instances.
    /// </summary>
    private static ClusterRules Limited(IngressGateway entry, string service, ClusterRules rules)
    {
        var services = entry.Listeners.SelectMany(l => l.Services).ToList();
        var written = Written(services, service) ?? new IngressService();
        var defaults = entry.Defaults ?? new IngressServiceDefaults();
        var limits = new ConnectionLimits
        {
            MaxConnections = Limit(written.MaxConnections, defaults.MaxConnections),
            MaxPendingRequests = Limit(written.MaxPendingRequests, defaults.MaxPendingRequests),
            MaxConcurrentRequests = Limit(written.MaxConcurrentRequests, defaults.MaxConcurrentRequests),
        };
        var check = written.PassiveHealthCheck ?? defaults.PassiveHealthCheck;
        return limits == new ConnectionLimits() && check is null ? rules : rules with
        {
            Named = (rules.Named ?? rules.Defaults ?? new UpstreamSettings()) with
            {
                Limits = limits == new ConnectionLimits() ? rules.Named?.Limits ?? rules.Defaults?.Limits : limits,
                PassiveHealthCheck = check ?? rules.Named?.PassiveHealthCheck ?? rules.Defaults?.PassiveHealthCheck,
            },
        };
    }

    private static int? Limit(int own, int all) => own > 0 ? own : all > 0 ? all : null;

    private static ServiceProtocol ProtocolOf(IngressListener listener) =>
        Enum.TryParse<ServiceProtocol>(listener.Protocol, ignoreCase: true, out var protocol) ? protocol : ServiceProtocol.Tcp;
}
