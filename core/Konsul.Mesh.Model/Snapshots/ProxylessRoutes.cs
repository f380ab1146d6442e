using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>What a proxyless gRPC client applies. The xDS translation and diagnosis both use it, so they agree.</summary>
public static class ProxylessRoutes
{
    /// <summary>gRPC makes at most five attempts.</summary>
    public const int MaxRetries = 4;

    /// <summary>Each inverted header doubles a rule's xDS routes.</summary>
    private const int MaxInvertedHeaders = 4;

    public static bool IsGrpcStatus(string condition) =>
        condition is "cancelled" or "deadline-exceeded" or "internal" or "resource-exhausted" or "unavailable";

    /// <summary>The setting without which a call would reach what the rule keeps it from. Such calls fail. Null if there is none.</summary>
    public static string? Blocker(RouteRule rule) => rule switch
    {
        { Response: not null } => "Response",
        { Redirect: not null } => "Redirect",
        { PathRewrite: not "" } => "PathRewrite",
        { RegexRewrite: not null } => "RegexRewrite",
        { PrefixRewrite: not "" } => "PrefixRewrite",
        _ => rule.Shares.Any(share => share.RequestHeaders is { Remove.IsEmpty: false }) ? "RequestHeaders.Remove" : null,
    };

    /// <summary>
    /// The match that clients get; null if it takes no call. An untestable condition holds only for a rule that fails calls.
    /// </summary>
    public static ServiceRouteHttpMatch? MatchOf(RouteRule rule)
    {
        var match = rule.Match ?? new();
        if (!match.QueryParam.IsEmpty || (!match.Methods.IsEmpty && !match.Methods.Contains(ProxylessAccess.Method)))
            return null;
        var untestable = Untestable(match).ToList();
        if (ProxylessAccess.Describe(untestable, match.PathRegex).Any() && Blocker(rule) is null)
            return null;
        return match with
        {
            Methods = [],
            Header = [.. match.Header.Except(untestable)],
            PathRegex = ProxylessAccess.PortableOrAny(match.PathRegex),
        };
    }

    /// <summary>The settings of an upstream that have no effect.</summary>
    public static IReadOnlyList<string> Ignored(IEnumerable<RouteRule> rules, IEnumerable<Cluster> clusters) =>
        [.. rules.SelectMany(Ignored).Concat(clusters.SelectMany(Ignored)).Distinct()];

    /// <summary>The settings for all of an app's traffic that have no effect.</summary>
    public static IReadOnlyList<string> Ignored(InboundListener? own) => Named(
        (own is { AccessLogs.Enabled: true }, "AccessLogs"),
        (own is { Capture.MeshOnly: true }, "MeshDestinationsOnly"));

    /// <summary>The settings that do not apply to the services in a snapshot.</summary>
    public static IEnumerable<SettingError> Errors(ProxySnapshot snapshot)
    {
        var general = Ignored(snapshot.Inbound);
        if (general.Count > 0)
            yield return new(SettingError.Proxyless, string.Join(", ", general), "No proxy sees the traffic of a proxyless app.");
        foreach (var clusters in snapshot.Clusters.Values.GroupBy(c => c.Service).OrderBy(c => c.Key, StringComparer.Ordinal))
        {
            var rules = clusters.SelectMany(c => snapshot.RouteTables.GetValueOrDefault(c.Name)?.Rules ?? []).ToList();
            if (rules.Where(rule => MatchOf(rule) is not null).Select(Blocker).OfType<string>().Distinct().ToList() is [_, ..] blockers)
                yield return Error(blockers, "A proxyless client fails the calls of such a route.");
            if (Ignored(rules, clusters) is [_, ..] ignored)
                yield return Error(ignored, "A proxyless client does not apply it.");

            SettingError Error(IEnumerable<string> settings, string reason) =>
                new(SettingError.Proxyless, $"{string.Join(", ", settings)} for {clusters.Key}", reason) { Service = clusters.Key };
        }
    }

    internal static List<string> Named(params (bool IsSet, string Name)[] settings) =>
        [.. settings.Where(s => s.IsSet).Select(s => s.Name)];

    private static IEnumerable<HeaderMatch> Untestable(ServiceRouteHttpMatch match) =>
        match.Header.Where(h => !ProxylessAccess.CanMatch(h)).Union(match.Header.Where(h => h.Invert).Skip(MaxInvertedHeaders));

    private static IEnumerable<string> Ignored(RouteRule rule) =>
    [
        .. ProxylessAccess.Describe(Untestable(rule.Match ?? new()), rule.Match?.PathRegex ?? ""),
        .. rule.Retry.On.Where(c => !IsGrpcStatus(c) && c is not ("connect-failure" or "refused-stream")).Select(c => $"RetryOn {c}"),
        .. Named(
            (!rule.Retry.OnStatusCodes.IsEmpty, "RetryOnStatusCodes"),
            (rule.Retry.NumRetries > MaxRetries, $"NumRetries above {MaxRetries}"),
            (rule.Retry.PerTryTimeout.Ticks > 0, "PerTryTimeout"),
            (rule.Retry.HedgeDelay.Ticks > 0, "HedgeDelay"),
            (rule.IdleTimeout.Ticks > 0, "IdleTimeout"),
            (!rule.Mirrors.IsEmpty, "Mirror"),
            (rule.Fault is not null, "Fault"),
            (rule.Cors is not null, "CORS"),
            (rule.Shares.DistinctBy(share => share.RequestTimeout).Count() > 1, "the shorter RequestTimeout of a split"),
            (Blocker(rule) is null && rule.Shares.Any(share => share.RequestHeaders is not null), "RequestHeaders"),
            (rule.Shares.Any(share => share.ResponseHeaders is not null), "ResponseHeaders")),
    ];

    private static List<string> Ignored(Cluster cluster) => Named(
        (cluster.Balancing.Algorithm is not (BalancingAlgorithm.PeakEwma or BalancingAlgorithm.RoundRobin), "LoadBalancer.Policy"),
        (cluster.Balancing.SlowStart.Ticks > 0, "SlowStart"),
        (cluster.Balancing.SubsetSize > 0, "SubsetSize"),
        (cluster.Balancing.PanicPercent is not null, "PanicPercent"),
        (cluster.ConnectTimeout != TimeSpan.FromSeconds(5), "ConnectTimeout"),
        (cluster.OutlierDetection != OutlierDetection.Default, "PassiveHealthCheck"),
        (cluster.HealthCheck is not null, "HealthCheck"),
        (cluster.Limits.MaxConnections is not null, "MaxConnections"),
        (cluster.Limits.MaxPendingRequests is not null, "MaxPendingRequests"),
        (cluster.Limits.AdaptiveConcurrency, "AdaptiveConcurrency"));
}
