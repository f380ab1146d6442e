using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;

namespace Konsul.Mesh.Proxy.Xds.Ads;

/// <summary>The subscriptions of one stream. Only its properties may be read concurrently.</summary>
internal sealed class AdsSession(WorkloadState state, TargetResolver targets, bool reportsLoad, TimeProvider time)
{
    /// <summary>Node does not drain a connection during its handshake, so callers get this long to reconnect between two drains.</summary>
    private static readonly TimeSpan ListenerSpacing = TimeSpan.FromSeconds(1);

    private readonly Subscription _listeners = new(TypeUrls.Listener);
    private readonly Subscription _routes = new(TypeUrls.Routes);
    private readonly Subscription _clusters = new(TypeUrls.Cluster);
    private readonly Subscription _endpoints = new(TypeUrls.Endpoints);
    private readonly HostAddresses _hosts = new(time);
    private Node _client = new();
    private Rbac? _rules;
    private long _adoptedAt;

    /// <summary>The error with which the client rejected <see cref="_rules"/>.</summary>
    private string? _intentionsNack;

    public IReadOnlyList<SettingError> Errors { get; private set; } = [];

    /// <summary>Whether a response can change without a new snapshot.</summary>
    public bool NeedsPolling { get; private set; }

    public bool IsServer => _listeners.Names.Any(name => name.StartsWith(Bootstrap.ServerListenerPrefix, StringComparison.Ordinal));

    public void Take(DiscoveryRequest request)
    {
        _client = request.Node ?? _client;
        var subscription = Array.Find([_listeners, _routes, _clusters, _endpoints], s => s.TypeUrl == request.TypeUrl);
        if (subscription?.Take(request) != true)
            return;
        if (subscription == _listeners || subscription.Nack!.Contains(ListenerTranslator.InboundRoutes, StringComparison.Ordinal))
            _intentionsNack ??= subscription.Nack;
    }

    public async Task<IEnumerable<DiscoveryResponse>> NextAsync()
    {
        var entries = new Dictionary<string, string?>();
        foreach (var target in _routes.Names.Where(name => !name.StartsWith(ListenerTranslator.InboundRoutes, StringComparison.Ordinal)))
            entries[target] = await targets.ResolveAsync(target);
        var snapshot = state.Snapshot;
        var clusters = new ClusterTranslator(snapshot, _client, reportsLoad);
        await _hosts.UpdateAsync(_endpoints.Names.SelectMany(clusters.HostsOf));
        var domain = snapshot.TrustBundle.TrustDomain;
        var denied = snapshot.RateLimits.Values.SelectMany(policy => policy.Limits).Select(ProxylessAccess.DeniedBy);
        var wanted = RbacTranslator.Translate(snapshot.Intentions, domain, [.. denied.OfType<IntentionHttpMatch>()]);
        if (_rules is null || (!wanted.Equals(_rules) && (!_client.IsNode() || time.GetElapsedTime(_adoptedAt) >= ListenerSpacing)))
            (_rules, _intentionsNack, _adoptedAt) = (wanted, null, time.GetTimestamp());
        NeedsPolling = !_hosts.IsEmpty || entries.ContainsValue(null) || !wanted.Equals(_rules);

        // A server that rejects new intentions would keep the old ones, which may allow more.
        var rules = _intentionsNack is null ? _rules : RbacTranslator.Translate(IntentionPolicy.DenyAll, domain);
        DiscoveryResponse?[] responses =
        [
            // Node rejects RBAC in a route, so its rules go in the listener.
            _listeners.Next(name => ListenerTranslator.Translate(name, _client.IsNode() ? rules : null, domain)),
            _routes.Next(name => entries.TryGetValue(name, out var entry)
                ? RouteTranslator.Translate(name, clusters.Find(entry ?? "")?.Name, snapshot)
                : ServerRoutes(name, rules)),
            _clusters.Next(clusters.Translate, IsRemoved),
            _endpoints.Next(name => clusters.Endpoints(name, _hosts.Of), IsRemoved),
        ];
        Errors = [.. Nacks(), .. Obstacles(clusters)];
        return responses.OfType<DiscoveryResponse>();

        bool IsRemoved(string name) => clusters.Find(name) is null;
    }

    /// <summary>
    /// The response that lets Node switch to a new listener also closes the gate of the old one, so a connection that the drain misses
    /// is not served under old rules. The old gate comes first in it, as in Node's request.
    /// </summary>
    private RouteConfiguration ServerRoutes(string name, Rbac rules)
    {
        if (name == ListenerTranslator.InboundRoutes)
            return ListenerTranslator.ServerRoutes(rules);
        var current = ListenerTranslator.GateOf(rules);
        return ListenerTranslator.Gate(name, isOpen: name == current || !_routes.Names.Contains(current));
    }

    private IEnumerable<SettingError> Nacks()
    {
        if ((_intentionsNack ?? _listeners.Nack) is { } error)
        {
            var hint = _client.IsNode() ? " (it needs GRPC_XDS_EXPERIMENTAL_RBAC=true)" : "";
            yield return new(SettingError.XdsNack, "Listener", $"{_client.UserAgentName} serves no calls{hint}: {error}")
            {
                FailsCalls = true,
            };
        }

        foreach (var type in Array.FindAll([_routes, _clusters, _endpoints], s => s.Nack is not null))
            yield return new(SettingError.XdsNack, type.TypeUrl.Split('.')[^1], $"{_client.UserAgentName}: {type.Nack}")
            {
                FailsCalls = true,
            };
    }

    private IEnumerable<SettingError> Obstacles(ClusterTranslator clusters)
    {
        foreach (var name in _endpoints.Names)
        {
            if (clusters.Find(name) is { } cluster && clusters.Obstacle(cluster, _routes.Names) is { } reason)
                yield return new(SettingError.XdsClient, $"the cluster {name}", reason) { Service = cluster.Service };
        }
    }
}
