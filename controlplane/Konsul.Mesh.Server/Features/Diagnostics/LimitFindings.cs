using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The rate limits of one service or ingress gateway that apply to a call.</summary>
internal sealed class LimitFindings(MeshFacts facts, string service, ServiceProtocol protocol)
{
    /// <param name="requests">The forms in which the request arrives; null for a TCP connection.</param>
    /// <param name="rejected">The source's calls that the service's limits rejected in the last minute.</param>
    public Finding Of(IEnumerable<SimulatedRequest?> requests, double rejected)
    {
        var limits = requests.SelectMany(Matching).Distinct().ToList();
        if (limits.Count == 0)
            return Finding.Ok($"No rate limit of {service} applies.");

        var (proxies, receivers) = (new ProxyFindings(facts), facts.ReceiversOf(service));
        var enforced = limits.FindAll(l => l.OnLimit != "log-only");
        var failsClosed = enforced.Exists(l => l is { Mode: not "local", OnBackendFailure: "closed" });
        var redis = limits.TrueForAll(l => l.Mode == "local") ? [] : proxies.UnreachableRedis(facts.ProxiesOf(service))
            .Concat(proxies.Unusable(receivers, e => e is { Kind: SettingError.Redis, Service: "" })).Take(1)
            .Select(f => f with { Status = failsClosed ? Outcome.Error : Outcome.Warning })
            .Concat(proxies.Unusable(receivers, e => e.Kind == SettingError.Redis && e.Service == service));
        var observed = Math.Round(rejected) > 0 && enforced.Count > 0
            ? Finding.Error(
                $"A rate limit of {service} rejected {Math.Round(rejected)} calls of this source in the last minute.",
                "Raise the limit, or slow the caller down. `konsulctl ratelimit top --admin-addr HOST:9090` shows who uses it.")
            : Finding.Ok($"The rate limits of {service} rejected no call of this source in the last minute.");

        // A limit per header, cookie or claim may have rejected only other users of the same source.
        if (observed.Status == Outcome.Error && enforced.Exists(l => l.Key.Any(part => part.Contains(':'))))
            observed = observed with { Status = Outcome.Warning };
        return redis.Append(observed).MaxBy(f => f.Status)! with { Details = limits.ConvertAll(Describe) };
    }

    private static string UnitOf(RateLimitRule limit) => limit.Unit.Length > 0 ? limit.Unit : "requests";

    private static string Describe(RateLimitRule limit) =>
        $"{limit.Name}: {limit.Limit} {UnitOf(limit)} per {DurationText.Format(limit.Window)}"
        + (limit.OnLimit == "log-only" ? " (log-only)" : "");

    private IEnumerable<RateLimitRule> Matching(SimulatedRequest? request)
    {
        var (shared, perInstance) = facts.Resolver.RateLimits(service);
        var isPathOpen = request?.Query is { IsExact: false, Target: "" };
        return shared.Where(Applies).Concat(perInstance.Where(Applies).Take(isPathOpen ? perInstance.Count : 1));

        // Where the protocol is detected, a call without a path may be a TCP connection.
        bool Applies(RateLimitRule limit) => UnitOf(limit) == "requests"
            ? request is not null && (limit.Match is not { } match || request.MayMatch(match.AsRouteMatch()))
            : request is null || (isPathOpen && protocol == ServiceProtocol.Auto);
    }
}
