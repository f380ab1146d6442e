using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>A call after the source's proxy has chosen its route. The last five steps of an explanation look at this.</summary>
/// <param name="Request">The request that the routes were matched against. Null for a TCP connection.</param>
/// <param name="Rule">The first route that matches.</param>
/// <param name="Hops">Where it sends calls. Empty if it responds itself, such as with a redirect.</param>
internal sealed record RoutedCall(SimulatedRequest? Request, RouteRule Rule, List<Hop> Hops)
{
    public static readonly Finding NotForwarded = Finding.Skipped("The route does not forward the request.");

    /// <summary>The hops to which this mesh's intentions and rate limits apply: their proxy is ours, and accepts the request.</summary>
    public List<Hop> HopsInThisMesh => Hops.FindAll(hop => !hop.IsAtPeer && hop.Request?.OwnResponse is null);

    /// <summary>Whether the source's proxy responds to a CORS preflight request, before it asks for a JWT or counts a limit.</summary>
    public bool IsPreflight { get; private init; }

    /// <summary>Whether the source's proxy refuses the path; see <see cref="PathGuard"/>.</summary>
    public bool IsPathRefused { get; private init; }

    public static RoutedCall Of(MeshFacts facts, ResolvedCall call)
    {
        // A preflight request is recognized as it arrives. Any other is routed after an ingress gateway has edited its headers.
        var ruleOnArrival = RuleFor(call.Request, call);
        if (RespondsToPreflight(ruleOnArrival, call.Request, call))
            return new RoutedCall(call.Request, ruleOnArrival, Hops: []) { IsPreflight = true };

        var request = call.Ingress?.Host is { } host ? call.Request?.Admit(host) : call.Request;
        var rule = RuleFor(request, call);
        var forwardedPath = request is null || call.IsProxyless ? request?.Http.Path : ForwardedPath(request, rule, call);
        if (request is not null && forwardedPath is null)
            return new RoutedCall(request, rule, Hops: []) { IsPathRefused = true };

        var paths = new PathFindings(facts);
        var hops = new List<Hop>();
        foreach (var share in rule.Shares.Where(share => share.Parts > 0))
        {
            // If no cluster has a healthy endpoint, the share's own is the one to explain.
            var target = paths.Serving(call.Path, share.Cluster) ?? call.Path.WithFailover(share.Cluster)[0];
            var forwarded = request?.Forward(forwardedPath!, share);
            hops.Add(new Hop(share, target, ArrivingAt(facts, call, target, forwarded)));
        }

        return new RoutedCall(request, rule, hops);
    }

    /// <summary>The result of a step that has findings for each hop, and so none if the route forwards nothing.</summary>
    public static Finding Merge(IEnumerable<Finding> findings) => Finding.Merge(findings.DefaultIfEmpty(NotForwarded));

    /// <summary>A peer's intentions and rate limits are not known here.</summary>
    public IEnumerable<Finding> ReferralsToPeers(string source) => Hops
        .Where(hop => hop.IsAtPeer)
        .Select(hop => Finding.Skipped($"{hop.Target.Peer} decides: explain the call there, from {source}@PEER to {hop.Target.Service}."));

    private static RouteRule RuleFor(SimulatedRequest? request, ResolvedCall call)
    {
        var defaultRule = call.Path.Rules[^1];
        return call.Path.Rules.FirstOrDefault(rule => Matches(rule, request, call.IsProxyless), defaultRule);
    }

    private static string? ForwardedPath(SimulatedRequest request, RouteRule matched, ResolvedCall call)
    {
        var rules = (call.Ingress?.RulesOfHost ?? call.Path.Rules).Select(rule => new PathRule(rule)).ToList();
        var own = rules.Find(rule => ReferenceEquals(rule.Definition, matched)) ?? new(matched);
        return new PathGuard(rules).Admit(request.Http, own, isFromOutside: call.Ingress is not null);
    }

    private static bool RespondsToPreflight(RouteRule rule, SimulatedRequest? request, ResolvedCall call) =>
        rule.Cors is not null && !call.IsProxyless && request is not null && CorsPreflight.Matches(request.Http);

    private static bool Matches(RouteRule rule, SimulatedRequest? request, bool isProxyless)
    {
        if (request is null)
            return false;

        // A proxyless client never receives a route whose conditions gRPC cannot express.
        var match = isProxyless ? ProxylessRoutes.MatchOf(rule) : rule.Match ?? new();
        return match is not null && new RouteMatcher(match).Matches(request.Http);
    }

    /// <summary>The destination's protocol decides whether its proxy sees a request, whatever the source takes the traffic for.</summary>
    private static SimulatedRequest? ArrivingAt(MeshFacts facts, ResolvedCall call, ClusterTarget target, SimulatedRequest? forwarded)
    {
        var arriving = facts.Resolver.InboundProtocol(target) switch
        {
            ServiceProtocol.Tcp => null,
            ServiceProtocol.Auto => forwarded,
            _ => forwarded ?? SimulatedRequest.Of(call.Query, call.Destination),
        };
        return arriving?.Normalize(facts.Resolver.Normalizer, target.Service);
    }
}
