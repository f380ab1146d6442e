using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates the rules of attached routes. A backend's splitter and resolver apply, and its router does not.</summary>
internal static class AttachedRouteTranslator
{
    /// <summary>gRPC clients read 404 as UNIMPLEMENTED.</summary>
    public static RouteRule NoMatch { get; } = new() { Response = new() { StatusCode = 404, Body = "no route matches the request\n" } };

    /// <param name="backends">By service.</param>
    public static RouteRule Translate(AttachedRule rule, IReadOnlyDictionary<string, UpstreamChain> backends)
    {
        var written = rule.Route ?? new();
        var mirrored = written.AllMirrors().Select(mirror => SharesOf(backends[mirror.Service]));
        var translated = RouteTableTranslator.Rule(written, [.. Shares(rule, backends)], mirrored);
        return translated with { Precedence = rule.Precedence, Edge = rule.Edge };
    }

    /// <summary>The chain of a caller whose namespace has routes for the target. They replace the target's own router.</summary>
    /// <param name="complete">Adds the caller's settings to a target.</param>
    public static UpstreamChain Consume(
        IConfigEntrySet entries, UpstreamTarget target, IReadOnlyList<AttachedRoute> routes, TrustDomain domain,
        Func<UpstreamTarget, UpstreamTarget> complete)
    {
        var read = new TrackedEntries(entries);
        var chains = routes.SelectMany(route => route.Services()).Append(target.Service).Distinct().ToDictionary(
            service => service,
            service => ChainTranslator.Translate(read, complete(target with { Service = service, Start = ChainStart.Backend }), domain));
        var rules = routes.OrderBy(route => route.Order, StringComparer.Ordinal).SelectMany(route => route.Rules)
            .OrderByDescending(rule => rule.Precedence).Select(rule => Translate(rule, chains));
        var own = chains[target.Service];
        return new UpstreamChain(
            own.Protocol, own.CommonProtocol is ServiceProtocol.Auto or ServiceProtocol.Tcp ? ServiceProtocol.Http : own.CommonProtocol,
            [.. chains.Values.Prepend(own).SelectMany(chain => chain.Clusters).Distinct()], new(own.Cluster, [.. rules, NoMatch]), read);
    }

    private static IEnumerable<RouteShare> Shares(AttachedRule rule, IReadOnlyDictionary<string, UpstreamChain> backends)
    {
        var (route, total, sum, given) = (rule.Route?.Destination, rule.Splits.Sum(split => split.Weight), 0d, 0);
        foreach (var (split, share) in rule.Splits.SelectMany(s => SharesOf(backends[s.Service]), (split, share) => (split, share)))
        {
            // Rounding the running total keeps the sum whole.
            sum += share.Parts * (split.Weight / total);
            var parts = (int)Math.Round(sum) - given;
            given += parts;
            yield return new RouteShare(share.Cluster, parts)
            {
                RequestTimeout = route is { RequestTimeout.Ticks: > 0 } ? route.RequestTimeout : share.RequestTimeout,
                RequestHeaders = Join(route?.RequestHeaders, split.RequestHeaders, share.RequestHeaders),
                ResponseHeaders = Join(route?.ResponseHeaders, split.ResponseHeaders, share.ResponseHeaders),
            };
        }

        static HeaderModifiers? Join(params HeaderModifiers?[] edits) => edits.Aggregate(HeaderModifiers.Join);
    }

    private static ImmutableArray<RouteShare> SharesOf(UpstreamChain backend) =>
        backend.Table?.Rules[0].Shares ?? [new(backend.Cluster, RouteShare.Whole)];
}
