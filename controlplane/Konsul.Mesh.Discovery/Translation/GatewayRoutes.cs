using System.Runtime.CompilerServices;
using Google.Protobuf;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The ports, route tables and backends that are attached to an ingress gateway.</summary>
internal sealed class GatewayRoutes
{
    /// <summary>A change to one route translates and encodes no other.</summary>
    private static readonly ConditionalWeakTable<AttachedRoute, Translation> Translations = [];

    private readonly Dictionary<string, UpstreamChain> _chains = [];
    private readonly ILookup<string, RouteBackend> _settings;

    /// <summary>By the service of a cluster. A gateway has one cluster for a service, so all its routes use the first of these.</summary>
    private readonly ILookup<string, BackendTls> _tls;
    private readonly UpstreamChain _own;
    private readonly string _backendCertFile;

    /// <summary>The backends of the routes that are attached to an HTTP listener. The others get only connections.</summary>
    private readonly HashSet<string> _httpBackends;

    public GatewayRoutes(StateView view, string gateway, DiscoveryOptions options, TrustDomain domain, ResourceCache cache)
    {
        var (attached, datacenter) = (cache.Attached(view, options), options.Datacenter);
        var routes = attached.Listeners.Contains(gateway) ? attached.GatewayRoutes[gateway] : [];
        var own = new ClusterTarget { Service = gateway, Datacenter = datacenter, ConnectTimeout = TimeSpan.Zero };
        _own = new(ServiceProtocol.Http, default, [own], new(own.Name, [AttachedRouteTranslator.NoMatch]), new(view.Config));
        _backendCertFile = attached.BackendCertFiles[gateway].FirstOrDefault("");
        var relaying = attached.Listeners[gateway].Where(listener => !listener.IsHttp()).Select(listener => listener.Name).ToHashSet();
        _httpBackends = [.. routes.Where(route => !route.Listeners.All(relaying.Contains)).SelectMany(route => route.Services())];
        _settings = routes.SelectMany(route => route.Backends).ToLookup(backend => backend.Service);
        foreach (var service in routes.SelectMany(route => route.Services()).Distinct())
        {
            var target = ClusterRules.Of(view.Config, gateway, service).Complete(UpstreamTarget.Of(service, datacenter), "");
            _chains[service] = cache.Chain(view, target with { Start = ChainStart.GatewayBackend, Protocol = default }, domain);
        }

        _tls = TlsByService(routes);
        Tables = [.. routes.Select(TableOf).OfType<RouteTable>()];
        var authorizers = routes.SelectMany(route => route.Rules).Select(rule => rule.Edge?.Authorizer).OfType<RouteAuthorizer>();
        AuthorizerRoutes =
        [
            .. from authorizer in authorizers.DistinctBy(a => a.Service)
               select new Route(ExternalCheck.Of(authorizer).RouteHost, _chains[authorizer.Service].Cluster),
        ];
        Ports =
        [
            .. from listener in attached.Listeners[gateway]
               group listener by listener.Port into port
               let tls = port.Any(l => !l.CertFiles.IsEmpty) ? new GatewayTls { Enabled = true } : null
               let protocol = port.Any(l => l.IsHttp()) ? ServiceProtocol.Http : ServiceProtocol.Tcp
               select new IngressPort(port.Key, protocol, tls, [new("*", own.Name)]) { Listeners = [.. port] },
        ];
    }

    public IReadOnlyList<IngressPort> Ports { get; }

    /// <summary>Each has the name of its entry after <see cref="TablePrefix"/>.</summary>
    public IReadOnlyList<RouteTable> Tables { get; }

    /// <summary>How the gateway finds the clusters of the routes' authorizers.</summary>
    public IReadOnlyList<Route> AuthorizerRoutes { get; }

    public static string TablePrefix => $"{AttachedRoute.KindWord}:";

    public IEnumerable<UpstreamChain> Backends => _chains.Select(chain => chain.Value with
    {
        Protocol = ProtocolOf(chain.Key, chain.Value),
        Clusters =
        [
            .. chain.Value.Clusters.Select(cluster => cluster with
            {
                Backend = _settings[cluster.Service].FirstOrDefault() ?? new(),
                BackendTls = TlsOf(_tls[cluster.Service].FirstOrDefault()),
            }),
        ],
    });

    /// <summary>The gateway's own cluster stands for the responses that it makes itself.</summary>
    public void AddTo(ReachableServices reached)
    {
        foreach (var chain in Ports.Count == 0 ? [] : Backends.Select(backend => backend with { Table = null }).Prepend(_own))
            reached.Add(chain, chain.Protocol);
    }

    private ServiceProtocol ProtocolOf(string service, UpstreamChain chain)
    {
        if (!_httpBackends.Contains(service))
            return ServiceProtocol.Tcp;
        if (_settings[service].Any(backend => backend.Http2))
            return ServiceProtocol.Http2;

        var declared = chain.ProtocolWith(default);
        return declared is ServiceProtocol.Http2 or ServiceProtocol.Grpc ? declared : ServiceProtocol.Http;
    }

    /// <summary>A service's own settings come first, and then those of the backends whose splitter or resolver leads to it.</summary>
    private ILookup<string, BackendTls> TlsByService(IEnumerable<AttachedRoute> routes)
    {
        var secured = routes.SelectMany(route => route.Backends).Where(backend => backend.Tls is not null).ToList();
        var own = secured.Select(backend => (backend.Service, backend.Tls));
        var inherited =
            from backend in secured
            where _chains.ContainsKey(backend.Service)
            from cluster in _chains[backend.Service].Clusters
            select (cluster.Service, backend.Tls);
        return own.Concat(inherited).ToLookup(pair => pair.Service, pair => pair.Tls!);
    }

    private OutsideRules? TlsOf(BackendTls? tls) => tls is null ? null : new()
    {
        Sni = tls.Hostname,
        CaPem = tls.CaCertificates,
        UsesSystemRoots = tls.CaCertificates.Length == 0,
        SubjectAltNames = string.Join(' ', tls.SubjectAltNames),
        CertFile = _backendCertFile,
        KeyFile = _backendCertFile,
        KeepHost = true,
    };

    private RouteRule Translate(AttachedRoute route, AttachedRule rule) => AttachedRouteTranslator.Translate(rule, _chains) with
    {
        OriginatesTls = route.Backends.Any(backend => backend.Tls is not null && rule.Services().Contains(backend.Service)),
    };

    /// <returns>Null for a table that a proxy would reject, because that would block the updates of every other route.</returns>
    private RouteTable? TableOf(AttachedRoute route)
    {
        var backends = route.Services().Select(service => _chains[service]).ToList();
        if (Translations.TryGetValue(route, out var known) && known.Backends.SequenceEqual(backends))
            return known.Table;

        var table = new RouteTable(TablePrefix + route.Name, [.. route.Rules.Select(rule => Translate(route, rule))])
        {
            Attachment = new(route.Listeners, route.Hostnames, route.Order),
        };
        var isValid = RouteTableMapping.TryRead(table.Cluster, RouteTableMapping.ToWire(table).ToByteString(), out _) is null;
        Translations.AddOrUpdate(route, known = new(backends, isValid ? table : null));
        return known.Table;
    }

    private sealed record Translation(List<UpstreamChain> Backends, RouteTable? Table);
}
