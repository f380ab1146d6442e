using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The rate limits of one service or ingress gateway that apply to a call.</summary>
internal sealed class LimitFindings(MeshFacts facts, string service, ServiceProtocol protocol)
{
    private const string DivisionAdvice =
        "Without Redis the limit is divided among all healthy instances, even those that get no calls. To let one instance admit more "
        + "than its share, give the proxies `--redis`, or set the limit's Mode to local. ";

    /// <param name="requests">The forms in which the request arrives; null for a TCP connection.</param>
    /// <param name="rejected">The source's calls that the service's limits rejected in the last minute.</param>
    public Finding Of(IEnumerable<SimulatedRequest?> requests, double rejected)
    {
        var limits = requests.SelectMany(Matching).Distinct().ToList();
        if (limits.Count == 0)
            return Finding.Ok($"No rate limit of {service} applies.");

        var enforced = limits.FindAll(limit => limit.OnLimit != "log-only");
        var usesRedis = limits.Exists(limit => limit.Mode != "local");
        var redisProblems = usesRedis ? RedisProblems(enforced) : [];
        var worst = redisProblems.Append(Rejections(enforced, Math.Round(rejected))).MaxBy(finding => finding.Status)!;
        return worst with { Details = limits.ConvertAll(Describe) };
    }

    /// <summary>Without Redis calls fail only if a shared limit fails closed, or if the service's own Redis settings are wrong.</summary>
    private IEnumerable<Finding> RedisProblems(List<RateLimitRule> enforced)
    {
        var proxies = new ProxyFindings(facts);
        var receivers = facts.ReceiversOf(service);
        var failsClosed = enforced.Exists(limit => limit is { Mode: not "local", OnBackendFailure: "closed" });
        var unavailable = proxies.UnreachableRedis(facts.ProxiesOf(service))
            .Concat(proxies.Unusable(receivers, setting => setting is { Kind: SettingError.Redis, Service: "" }))
            .Take(1)
            .Select(finding => finding with { Status = failsClosed ? Outcome.Error : Outcome.Warning });
        var misconfigured = proxies.Unusable(receivers, setting => setting.Kind == SettingError.Redis && setting.Service == service);
        return unavailable.Concat(misconfigured);
    }

    private Finding Rejections(List<RateLimitRule> enforced, double rejected)
    {
        if (rejected <= 0 || enforced.Count == 0)
            return Finding.Ok($"The rate limits of {service} rejected no call of this source in the last minute.");

        // A limit per header, cookie or claim may have rejected only other users of the same source.
        var isPerUser = enforced.Exists(limit => limit.Key.Any(part => part.Contains(':')));
        return new Finding(
            isPerUser ? Outcome.Warning : Outcome.Error,
            $"A rate limit of {service} rejected {rejected} calls of this source in the last minute.",
            (IsDivided(enforced) ? DivisionAdvice : "")
            + $"Raise the limit, or slow the caller down. `konsulctl ratelimit top {service}` shows who uses it.");
    }

    private bool IsDivided(List<RateLimitRule> enforced)
    {
        var receivers = facts.ReceiversOf(service);
        return receivers.Count > 1 && enforced.Exists(limit => limit.Mode != "local")
            && receivers.Exists(proxy => facts.ReportOf(proxy) is { Status.Redis: null });
    }

    private static string UnitOf(RateLimitRule limit) => limit.Unit.Length > 0 ? limit.Unit : "requests";

    private static string Describe(RateLimitRule limit) =>
        $"{limit.Name}: {limit.Limit} {UnitOf(limit)} per {DurationText.Format(limit.Window)}"
        + (limit.OnLimit == "log-only" ? " (log-only)" : "");

    private IEnumerable<RateLimitRule> Matching(SimulatedRequest? request)
    {
        var (shared, perInstance) = facts.Resolver.RateLimits(service);
        var isPathOpen = request?.Query is { IsExact: false, Target: "" };

        // The first that matches the path as it is written ends the list, and other readings can add those before it.
        var skipped = perInstance.TakeWhile(limit => isPathOpen || !Applies(limit, inAnyReading: false)).Count();
        return shared.Concat(perInstance.Take(skipped + 1)).Where(limit => Applies(limit, inAnyReading: true));

        // Where the protocol is detected, a call without a path may be a TCP connection.
        bool Applies(RateLimitRule limit, bool inAnyReading) => UnitOf(limit) == "requests"
            ? request is not null && (limit.Match is not { } match || request.MayMatch(match.AsRouteMatch(), inAnyReading))
            : request is null || (isPathOpen && protocol == ServiceProtocol.Auto);
    }
}
