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
    /// <summary>
    /// How long callers get to reconnect between two drains of a Node server. It does not drain a connection during its handshake, and a
    /// client repeats a call that a drain refuses only once.
    /// </summary>
    private static readonly TimeSpan ListenerSpacing = TimeSpan.FromSeconds(1);

    private readonly Subscription _listeners = new(TypeUrls.Listener);
    private readonly Subscription _routes = new(TypeUrls.Routes);
    private readonly Subscription _clusters = new(TypeUrls.Cluster);
    private readonly Subscription _endpoints = new(TypeUrls.Endpoints);
    private readonly HostAddresses _hosts = new(time);
    private Node _client = new();

    /// <summary>The access rules that the client is offered. They may lag behind the snapshot; null before the first response.</summary>
    private Rbac? _rules;

    /// <summary>When <see cref="_rules"/> were adopted, or when Node switched to their listener, which a busy server does later.</summary>
    private long _changedAt;

    /// <summary>The error with which the client rejected <see cref="_rules"/>.</summary>
    private string? _intentionsNack;

    public IReadOnlyList<SettingError> Errors { get; private set; } = [];

    /// <summary>Whether a response can change without a new snapshot.</summary>
    public bool NeedsPolling { get; private set; }

    public bool IsServer => _listeners.Names.Any(name => name.StartsWith(Bootstrap.ServerListenerPrefix, StringComparison.Ordinal));

    private int GateCount => _routes.Names.Count(ListenerTranslator.IsGate);

    /// <summary>Records the names that the client subscribes to, and whether it has rejected the last response.</summary>
    public void Take(DiscoveryRequest request)
    {
        _client = request.Node ?? _client;
        var subscription = Array.Find([_listeners, _routes, _clusters, _endpoints], s => s.TypeUrl == request.TypeUrl);
        if (subscription is null)
            return;

        var gatesBefore = GateCount;
        var isRejection = subscription.Take(request);

        // Node unsubscribes from a listener's gate when it drains that listener.
        if (GateCount < gatesBefore)
            _changedAt = time.GetTimestamp();
        if (!isRejection)
            return;

        // The access rules travel in the listener or in the server's routes.
        var namesServerRoutes = subscription.Nack!.Contains(ListenerTranslator.InboundRoutes, StringComparison.Ordinal);
        if (subscription == _listeners || namesServerRoutes)
            _intentionsNack ??= subscription.Nack;
    }

    /// <summary>The responses that bring the client up to date; none if it is.</summary>
    /// <remarks>
    /// The session keeps no list of changes. Each call translates every subscribed name again, and a <see cref="Subscription"/> responds
    /// only if the result differs from what it sent last. Dialed names are resolved first, because that may load services and so replace
    /// the snapshot. All four resource types are then translated from one snapshot, so they agree with each other. Two invariants protect
    /// calls. A server never keeps old access rules by rejecting new ones: it is sent rules that deny everything until the intentions
    /// change again. And a cluster that has left the snapshot keeps its last value for as long as the client subscribes to it.
    /// </remarks>
    public async Task<IEnumerable<DiscoveryResponse>> NextAsync()
    {
        var clusterOfTarget = await ResolveTargetsAsync();
        var snapshot = state.Snapshot;
        var trustDomain = snapshot.TrustBundle.TrustDomain;
        var clusters = new ClusterTranslator(snapshot, _client, reportsLoad);
        await _hosts.UpdateAsync(_endpoints.Names.SelectMany(clusters.HostsOf));

        var wantedRules = AccessRulesOf(snapshot);
        var adoptedRules = AdoptWhenDue(wantedRules);
        var rules = _intentionsNack is null ? adoptedRules : RbacTranslator.Translate(IntentionPolicy.DenyAll, trustDomain);

        var hasHostNames = !_hosts.IsEmpty;
        var hasUnknownTarget = clusterOfTarget.ContainsValue(null);
        var hasPostponedRules = !wantedRules.Equals(adoptedRules);
        NeedsPolling = hasHostNames || hasUnknownTarget || hasPostponedRules;

        // Node rejects RBAC in a route, so its rules go in the listener.
        var listenerRules = _client.IsNode() ? rules : null;
        DiscoveryResponse?[] responses =
        [
            _listeners.Next(name => ListenerTranslator.Translate(name, listenerRules, trustDomain)),
            _routes.Next(TranslateRoutes),
            _clusters.Next(clusters.Translate, IsRemoved),
            _endpoints.Next(name => clusters.Endpoints(name, _hosts.Of), IsRemoved),
        ];
        Errors = [.. Nacks(), .. Obstacles(clusters)];
        return responses.OfType<DiscoveryResponse>();

        RouteConfiguration TranslateRoutes(string name)
        {
            var isDialedName = clusterOfTarget.TryGetValue(name, out var cluster);
            return isDialedName ? RouteTranslator.Translate(name, clusters.Find(cluster ?? "")?.Name, snapshot) : ServerRoutes(name, rules);
        }

        bool IsRemoved(string name) => clusters.Find(name) is null;
    }

    /// <summary>The intentions, and a denial of the calls under a rate limit that fails closed, because gRPC cannot count them.</summary>
    private static Rbac AccessRulesOf(ProxySnapshot snapshot)
    {
        var limits = snapshot.RateLimits.Values.SelectMany(policy => policy.Limits);
        var deniedCalls = limits.Select(ProxylessAccess.DeniedBy).OfType<IntentionHttpMatch>();
        return RbacTranslator.Translate(snapshot.Intentions, snapshot.TrustBundle.TrustDomain, [.. deniedCalls]);
    }

    /// <returns>The cluster of each name that the app has dialed; null for a name that is no known service.</returns>
    private async Task<Dictionary<string, string?>> ResolveTargetsAsync()
    {
        var clusterOfTarget = new Dictionary<string, string?>();
        foreach (var name in _routes.Names)
        {
            var isServerRoutes = name.StartsWith(ListenerTranslator.InboundRoutes, StringComparison.Ordinal);
            if (!isServerRoutes)
                clusterOfTarget[name] = await targets.ResolveAsync(name);
        }

        return clusterOfTarget;
    }

    /// <summary>Adopts changed rules at once, except that Node gets at most one change per <see cref="ListenerSpacing"/>.</summary>
    /// <returns>The rules that are now adopted.</returns>
    private Rbac AdoptWhenDue(Rbac wanted)
    {
        if (_rules is not null)
        {
            var isTooSoon = _client.IsNode() && time.GetElapsedTime(_changedAt) < ListenerSpacing;
            if (wanted.Equals(_rules) || isTooSoon)
                return _rules;
        }

        _rules = wanted;
        _changedAt = time.GetTimestamp();
        _intentionsNack = null;
        return wanted;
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
