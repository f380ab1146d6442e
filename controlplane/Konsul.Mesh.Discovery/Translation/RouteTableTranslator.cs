using System.Collections.Immutable;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates a discovery chain to a route table.</summary>
internal static class RouteTableTranslator
{
    private const int MaxRetries = 1000;

    /// <param name="own">The cluster that the table is for.</param>
    /// <param name="clusters">By the ids of the chain's targets.</param>
    /// <returns>Null when all requests go to the own cluster as they are.</returns>
    public static RouteTable? Translate(DiscoveryChain chain, string own, IReadOnlyDictionary<string, ClusterTarget> clusters)
    {
        if (chain.Nodes[chain.StartNode] is RouterNode router)
        {
            return new RouteTable(own, [.. router.Routes.Select(r => Rule(chain, clusters, r))]);
        }

        var shares = Shares(chain, clusters, chain.StartNode, null);
        return shares is [var only] && only == new RouteShare(own, RouteShare.Whole) ? null : new RouteTable(own, [new RouteRule { Shares = shares }]);
    }

    /// <param name="shares">Empty for a redirect or direct response.</param>
    /// <param name="mirrored">Where the service of each mirror leads.</param>
    public static RouteRule Rule(
        ServiceRoute written, ImmutableArray<RouteShare> shares, IEnumerable<ImmutableArray<RouteShare>> mirrored) => new()
        {
            Match = written.Match?.Http,
            Fault = written.Fault,
            Cors = written.Cors,
            Redirect = written.Redirect,
            Response = written.Response,
            Shares = shares,
            PrefixRewrite = written.Destination?.PrefixRewrite ?? "",
            PathRewrite = written.Destination?.PathRewrite ?? "",
            IdleTimeout = written.Destination?.IdleTimeout ?? TimeSpan.Zero,
            Retry = Retry(written.Destination),
            RegexRewrite = written.Destination?.RegexRewrite,
            Mirrors = written.AllMirrors() is [_, ..] mirrors ? [.. mirrors.Zip(mirrored, Mirror)] : [],
        };

    /// <summary>A mirror has one destination, so it takes a splitter's highest-weighted split.</summary>
    private static RouteMirror Mirror(ServiceRouteMirror mirror, ImmutableArray<RouteShare> shares) =>
        new(shares.MaxBy(share => share.Parts)!.Cluster, mirror.Percent ?? 100)
        {
            MaxRequests = mirror.MaxRequests > 0 ? mirror.MaxRequests : RouteMirror.DefaultMaxRequests,
            MaxBodyBytes = mirror.MaxBodyBytes > 0 ? mirror.MaxBodyBytes : RouteMirror.DefaultMaxBodyBytes,
            Timeout = mirror.Timeout > TimeSpan.Zero ? mirror.Timeout : RouteMirror.DefaultTimeout,
        };

    private static RouteRule Rule(DiscoveryChain chain, IReadOnlyDictionary<string, ClusterTarget> clusters, ChainRoute route) => Rule(
        route.Definition,
        route.NextNode.Length == 0 ? [] : Shares(chain, clusters, route.NextNode, route.Definition.Destination),
        route.MirrorNodes.Select(node => Shares(chain, clusters, node, null)));

    private static ImmutableArray<RouteShare> Shares(
        DiscoveryChain chain, IReadOnlyDictionary<string, ClusterTarget> clusters, string node, ServiceRouteDestination? route)
    {
        if (chain.Nodes[node] is not SplitterNode splitter)
        {
            return [Share((ResolverNode)chain.Nodes[node], RouteShare.Whole, null)];
        }

        var shares = ImmutableArray.CreateBuilder<RouteShare>(splitter.Splits.Length);
        var (weight, given) = (0d, 0);
        for (var i = 0; i < splitter.Splits.Length; i++)
        {
            // Round the running total, not each share, so that the shares always sum to the whole.
            weight += splitter.Splits[i].Weight;
            var upTo = i == splitter.Splits.Length - 1 ? RouteShare.Whole : Math.Min((int)Math.Round(weight / 100 * RouteShare.Whole), RouteShare.Whole);
            shares.Add(Share((ResolverNode)chain.Nodes[splitter.Splits[i].NextNode], upTo - given, splitter.Splits[i].Definition));
            given = upTo;
        }

        return shares.DrainToImmutable();

        RouteShare Share(ResolverNode resolver, int parts, ServiceSplit? split) => new(clusters[resolver.Target].Name, parts)
        {
            RequestTimeout = route is { RequestTimeout.Ticks: > 0 } ? route.RequestTimeout : resolver.RequestTimeout,
            RequestHeaders = HeaderModifiers.Join(route?.RequestHeaders, split?.RequestHeaders),
            ResponseHeaders = HeaderModifiers.Join(route?.ResponseHeaders, split?.ResponseHeaders),
        };
    }

    private static RetryPolicy Retry(ServiceRouteDestination? route)
    {
        if (route is null or ({ NumRetries: <= 0, RetryOnConnectFailure: false, RetryOn.IsEmpty: true, RetryOnStatusCodes.IsEmpty: true }
            and { HedgeDelay.Ticks: <= 0, PerTryTimeout.Ticks: <= 0, RetryBackoff.Ticks: <= 0 }))
        {
            return RetryPolicy.Default;
        }

        var on = route.RetryOnConnectFailure ? route.RetryOn.Append("connect-failure").Distinct() : route.RetryOn;
        return new RetryPolicy
        {
            NumRetries = Math.Clamp(route.NumRetries, 0, MaxRetries),
            On = [.. on],
            OnStatusCodes = [.. route.RetryOnStatusCodes.Distinct()],
            HedgeDelay = route.HedgeDelay,
            PerTryTimeout = route.PerTryTimeout,
            Backoff = route.RetryBackoff,
        };
    }
}
