using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>
/// Step 6: which limits apply to the call, and whether they have rejected the source lately. The counters are in the proxies and in
/// Redis, so a rejection is observed in the traffic reports and never predicted.
/// </summary>
internal sealed class LimitStep(MeshFacts facts, ResolvedCall call, RoutedCall routed, OverloadFindings overloads)
{
    public const string Name = "limit";

    private const string RateLimitedFlag = "RL";

    public Finding Explain(ObservedCalls observed)
    {
        if (routed.IsPreflight)
            return RoutedCall.NotForwarded;

        var rejected = observed.All.Flags.GetValueOrDefault(RateLimitedFlag);
        var findings = new List<Finding>();
        if (call.Ingress is not null)
        {
            // The gateway has limits of its own. It has rejected the calls that the destinations do not report.
            var rejectedByDestinations = observed.Delivered.Flags.GetValueOrDefault(RateLimitedFlag);
            var gateway = new LimitFindings(facts, call.Source, call.Path.Protocol).Of([call.Request], rejected - rejectedByDestinations);
            var hasLimits = gateway.Details.Count > 0;
            if (hasLimits)
                findings.Add(gateway);
            if (gateway.Status >= Outcome.Warning)
                rejected = rejectedByDestinations;
        }

        // Limits belong to an identity, which several hops may reach with different requests.
        var requestsByIdentity =
            from hop in routed.HopsInThisMesh
            from identity in facts.Aliases.IdentitiesOf(hop.Target.Service)
            group hop.Request by identity;
        foreach (var requests in requestsByIdentity)
            findings.AddRange(LimitsOf(requests.Key, requests, rejected));

        findings.AddRange(routed.ReferralsToPeers(call.Source));
        return RoutedCall.Merge(findings);
    }

    private IEnumerable<Finding> LimitsOf(string identity, IEnumerable<SimulatedRequest?> requests, double rejected)
    {
        var proxyless = new ProxylessFindings(facts);
        var ignoredLimits = proxyless.Serves(identity) ? proxyless.Limits(identity, requests) : [];

        var proxies = facts.ProxiesOf(identity);
        if (proxies.Count > 0 && proxies.TrueForAll(proxy => proxy.IsProxyless()))
            return ignoredLimits.Append(Finding.Skipped("A proxyless server applies no rate limits."));
        if (!facts.Sees.Service(identity))
            return ignoredLimits.Append(Finding.Skipped("This token may not read the destination's identity."));
        var rateLimits = new LimitFindings(facts, identity, call.Path.Protocol).Of(requests, rejected);
        return ignoredLimits.Append(rateLimits).Concat(ConcurrencyLimitOf(identity));
    }

    private IEnumerable<Finding> ConcurrencyLimitOf(string identity)
    {
        var limit = facts.View.Config.ConcurrencyLimitOf(identity);
        var isQueued = call.Path.Protocol != ServiceProtocol.Tcp && call.Source != identity && facts.ProxiesOf(identity).Count > 0;
        if (overloads.Shedding(identity) is { } shedding)
            yield return shedding;
        else if (isQueued && limit == ConcurrencyRules.Automatic)
            yield return Finding.Ok($"An overloaded instance of {identity} finds a concurrency limit, at which callers take turns.");
        else if (isQueued && ConcurrencyRules.NumberOf(limit) > 0)
            yield return Finding.Ok($"An instance of {identity} has a concurrency limit of {limit}, at which callers take turns.");
    }
}
