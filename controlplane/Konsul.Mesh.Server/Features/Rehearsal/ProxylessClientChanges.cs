using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>Compares the routes of proxyless clients to the services that they have dialed, before and after a change.</summary>
internal sealed class ProxylessClientChanges
{
    private readonly UpstreamResolver _before;
    private readonly UpstreamResolver _after;
    private readonly string _datacenter;
    private readonly List<Edge> _edges;

    public ProxylessClientChanges(StateView before, StateView after, DiscoveryOptions options, IReadOnlyList<DialingClient> clients)
    {
        (_before, _after, _datacenter) = (new(before, options), new(after, options), options.Datacenter);
        _edges =
        [
            .. from client in clients
               let agent = before.Catalog.Instance(client.Node, client.ProxyId)
               where agent is { Proxy: not null } && agent.IsProxyless()
               from service in client.Services
               let old = _before.Implied(agent, service)
               where old is not null && MayCall(agent.Proxy!.DestinationServiceName, old)
               select new Edge(agent, service, old, _after.Implied(agent, service)),
        ];
    }

    public IEnumerable<Harm> Harms() =>
        from edge in _edges
        let outcome = OutcomeOf(edge) ?? OutcomeOfEmptyClusters(edge)
        where outcome is not null
        select new Harm(_datacenter, edge.Source, edge.Service, Harm.Proxyless, outcome);

    public IEnumerable<string> NewlyIgnored()
    {
        var onPaths = _edges.Where(edge => edge.After is not null).SelectMany(
            edge => _after.IgnoredWithoutProxy(edge.Source, edge.After!).Except(_before.IgnoredWithoutProxy(edge.Source, edge.Before)));
        var onApps = _edges.DistinctBy(edge => edge.Source).SelectMany(
            edge => ProxylessRoutes.Ignored(_after.Inbound(edge.Agent)).Except(ProxylessRoutes.Ignored(_before.Inbound(edge.Agent))));
        return onPaths.Concat(onApps);
    }

    /// <returns>Null if no further calls fail.</returns>
    private static string? OutcomeOf(Edge edge)
    {
        if (edge.After is null)
            return "all would fail, because the caller is proxyless and xDS would no longer list the service";
        var (old, next) = (RoutesOf(edge.Before), RoutesOf(edge.After));
        var settings = next.Where((route, index) => route.Blocker is not null && !FailedBefore(route, next[..index], old))
            .Select(route => route.Blocker!);
        return Forecast.List(settings) is { Length: > 0 } names
            ? $"those on a route with {names} would fail, because the caller is proxyless and cannot apply that"
            : null;
    }

    /// <summary>The rules as a client gets them, up to the first that takes every call.</summary>
    private static List<Route> RoutesOf(UpstreamPath path)
    {
        List<Route> routes = [];
        foreach (var rule in path.Rules)
        {
            if (ProxylessRoutes.MatchOf(rule) is not { } match)
                continue;
            routes.Add(new(match, ProxylessRoutes.Blocker(rule)));
            if (Covers(match, new()))
                break;
        }

        return routes;
    }

    /// <summary>
    /// The first matching route takes a call. So a route's calls already failed if an old failing route matched them all, and each
    /// working route that took some of them before still comes first.
    /// </summary>
    private static bool FailedBefore(Route route, List<Route> preceding, List<Route> old)
    {
        var index = old.FindIndex(other => other.Blocker is not null && Covers(other.Match, route.Match));
        return index >= 0 && old.Take(index)
            .Where(working => working.Blocker is null && MayOverlap(working.Match, route.Match))
            .All(working => preceding.Exists(first => Covers(first.Match, working.Match)));
    }

    /// <summary>Whether every call that matches <paramref name="narrow"/> is known to match <paramref name="wide"/>.</summary>
    private static bool Covers(ServiceRouteHttpMatch wide, ServiceRouteHttpMatch narrow)
    {
        var isSamePath = (wide.PathExact, wide.PathPrefix, wide.PathRegex) == (narrow.PathExact, narrow.PathPrefix, narrow.PathRegex);
        var isPrefix = wide.PathPrefix.Length > 0 && LiteralOf(narrow).StartsWith(wide.PathPrefix, StringComparison.Ordinal);
        var coversPath = wide is { PathExact: "", PathPrefix: "" or "/", PathRegex: "" }
            || ((isSamePath || isPrefix) && (wide.CaseInsensitive || !narrow.CaseInsensitive));
        return coversPath && wide.Header.All(narrow.Header.Contains);
    }

    private static bool MayOverlap(ServiceRouteHttpMatch a, ServiceRouteHttpMatch b) =>
        LiteralOf(a).StartsWith(LiteralOf(b), StringComparison.OrdinalIgnoreCase)
        || LiteralOf(b).StartsWith(LiteralOf(a), StringComparison.OrdinalIgnoreCase);

    /// <summary>What all matching paths start with.</summary>
    private static string LiteralOf(ServiceRouteHttpMatch match) => match.PathExact + match.PathPrefix;

    /// <summary>A gRPC library does not count a call that finds no instance, so no report would show these.</summary>
    private string? OutcomeOfEmptyClusters(Edge edge) =>
        EmptyClusters(_after, edge.After!).Except(EmptyClusters(_before, edge.Before)).Any()
            ? "some would go where no instance is healthy, and the caller is proxyless and would not report that"
            : null;

    /// <summary>Those that get calls but have no healthy endpoint, even by failover. Another datacenter's are taken to have one.</summary>
    private IEnumerable<string> EmptyClusters(UpstreamResolver resolver, UpstreamPath path)
    {
        return path.Rules.SelectMany(rule => rule.Shares).Where(share => share.Parts > 0).Select(share => share.Cluster)
            .Where(cluster => path.WithFailover(cluster).TrueForAll(IsEmpty));

        bool IsEmpty(ClusterTarget target) =>
            (target.IsIn(_datacenter) || target.Peer.Length > 0) && resolver.Health(target, RemoteView.Empty).Healthy == 0;
    }

    /// <summary>Anyone can dial a service, so a client that intentions deny must not hold up its changes.</summary>
    private bool MayCall(string source, UpstreamPath path) => path.Clusters.Any(cluster => cluster.Peer.Length > 0
        || _before.Decide(source, cluster).Any(decided => CallPrediction.Of(decided.Decision, PartialRequest.Any).Verdict != false));

    /// <param name="After">Null if the client can no longer find the service.</param>
    private sealed record Edge(ServiceInstance Agent, string Service, UpstreamPath Before, UpstreamPath? After)
    {
        public string Source => Agent.Proxy!.DestinationServiceName;
    }

    /// <param name="Blocker">The setting that makes its calls fail; null if they work.</param>
    private sealed record Route(ServiceRouteHttpMatch Match, string? Blocker);
}
