using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>What a proxyless gRPC server enforces. The xDS translation and diagnosis both use it, so they agree.</summary>
public static class ProxylessAccess
{
    /// <summary>Every gRPC call has this method.</summary>
    public const string Method = "POST";

    /// <summary>False for the headers that some gRPC library hides from its matchers, or rejects in a rule.</summary>
    public static bool CanMatch(HeaderMatch header) => header.Name.ToLowerInvariant()
        is not ([':', ..] or "host" or "te" or "content-type" or "connection" or "user-agent" or "accept-encoding") and var name
        && !name.StartsWith("grpc-", StringComparison.Ordinal) && !name.EndsWith("-bin", StringComparison.Ordinal)
        && PortableRegex.Is(header.Regex);

    /// <summary>Leaves only paths and headers. A condition that RBAC cannot test fails an allow and satisfies a deny.</summary>
    public static IntentionDecision Restrict(IntentionDecision decision)
    {
        if (decision.Checks is not null)
            return new IntentionDecision(false, decision.IntentionId);
        if (decision.Permissions is not { } permissions)
            return decision;
        var rules =
            from rule in permissions.Rules
            let http = rule.Http ?? new()
            where (http.Methods.IsEmpty || http.Methods.Contains(Method)) && (rule.Action != "allow" || !Untestable(rule).Any())
            let testable = http with { Header = [.. http.Header.Where(CanMatch)], PathRegex = PortableOrAny(http.PathRegex) }
            select new IntentionPermission { Action = rule.Action, Http = testable };
        return decision with { Permissions = new([.. rules.Select(rule => new PermissionMatcher(rule))], permissions.Otherwise) };
    }

    /// <summary>No limit can be counted, so one that fails closed denies the calls it may match. Null for other limits.</summary>
    public static IntentionHttpMatch? DeniedBy(RateLimitRule limit)
    {
        var match = limit.Match ?? new();
        if (limit is not { OnBackendFailure: "closed", OnLimit: not "log-only" }
            || !(match.Methods.IsEmpty || match.Methods.Contains(Method)))
            return null;
        return new()
        {
            PathExact = match.PathExact,
            PathPrefix = match.PathPrefix,
            PathRegex = PortableOrAny(match.PathRegex),
            Header = [.. match.Header.Where(CanMatch)],
        };
    }

    /// <summary>The conditions because of which <see cref="Restrict"/> denies more.</summary>
    public static IEnumerable<string> Untestable(IntentionDecision decision) =>
        decision.Checks is null ? decision.Permissions?.Rules.SelectMany(Untestable).Distinct() ?? [] : ["external authorization"];

    /// <summary>The inbound settings that do not apply.</summary>
    public static IEnumerable<SettingError> Errors(ProxySnapshot snapshot)
    {
        var policy = snapshot.Intentions;
        var conditions = policy.Sources.Append(Intention.Everything).Select(policy.Decide).SelectMany(Untestable)
            .Concat(snapshot.RateLimits.Values.SelectMany(p => p.Limits).Where(l => DeniedBy(l) is not null)
                .Select(l => $"the rate limit {l.Name}"));
        if (string.Join(", ", conditions.Distinct().Order(StringComparer.Ordinal)) is { Length: > 0 } untestable)
            yield return Error(untestable, "A proxyless server cannot evaluate it, and denies the calls that depend on it.");
        if (!snapshot.Exports.IsEmpty)
            yield return Error("exported-services", "A proxyless server accepts no calls from peers.");
        var ignored = Ignored(snapshot.Inbound, hasRateLimits: !snapshot.RateLimits.IsEmpty);
        if (ignored.Count > 0)
            yield return Error(string.Join(", ", ignored), "A proxyless server does not apply it.");

        SettingError Error(string setting, string reason) => new(SettingError.Proxyless, setting, reason) { Service = snapshot.Service };
    }

    /// <summary>The inbound settings that have no effect.</summary>
    public static IReadOnlyList<string> Ignored(InboundListener? inbound, bool hasRateLimits) => ProxylessRoutes.Named(
        (hasRateLimits, "rate limits"),
        (inbound?.MaxConnections > 0, "MaxInboundConnections"),
        (inbound?.ConnectTimeout.Ticks > 0, "LocalConnectTimeoutMs"),
        (inbound?.RequestTimeout.Ticks > 0, "LocalRequestTimeoutMs"),
        (inbound is { ConcurrencyLimit: > 0 } or { FindsConcurrencyLimit: true }, "ConcurrencyLimit"),
        (inbound is { IsPermissive: true }, "permissive mTLS"),
        (inbound is { Exposed.IsEmpty: false }, "Expose"));

    internal static string PortableOrAny(string pathRegex) => PortableRegex.Is(pathRegex) ? pathRegex : "";

    internal static IEnumerable<string> Describe(IEnumerable<HeaderMatch> untestable, string pathRegex) =>
        untestable.Select(header => $"a match on the header {header.Name}")
            .Concat(PortableRegex.Is(pathRegex) ? [] : ["a PathRegex that gRPC libraries read differently"]);

    private static IEnumerable<string> Untestable(IntentionPermission rule) =>
        Describe((rule.Http?.Header ?? []).Where(header => !CanMatch(header)), rule.Http?.PathRegex ?? "")
            .Concat(rule is { Jwt.Providers.IsEmpty: false } or { CommonJwt.Providers.IsEmpty: false } ? ["a JWT requirement"] : []);
}
