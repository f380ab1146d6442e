using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary><c>/v1/mesh/traffic/</c>: recent traffic by service, by edge, over time, as a map and broken down.</summary>
internal sealed class TrafficEndpoints(TrafficStore store, ReplicatedState state) : IEndpoints
{
    private static readonly StringComparer Ordinal = StringComparer.Ordinal;

    private CachedCatalog? _catalog;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(TrafficRoutes.Services.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, ServicesAsync),
        new ApiRoute(TrafficRoutes.Edges.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, EdgesAsync),
        new ApiRoute(TrafficRoutes.Series.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, SeriesAsync),
        new ApiRoute(TrafficRoutes.Map.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, MapAsync),
        new ApiRoute(TrafficRoutes.Breakdown.Path) { Namespaced = true }.Get(RouteRule.Handler, BreakdownAsync),
    ];

    private static ServiceTraffic Summarize(string name, CatalogService service, IEnumerable<TrafficEdge> edges)
    {
        var subsets = edges.GroupBy(edge => (edge.Subset, edge.Datacenter))
            .Select(calls => new SubsetTraffic
            {
                Subset = calls.Key.Subset,
                Datacenter = calls.Key.Datacenter,
                Stats = TrafficStats.Sum(calls).ToCallStats(),
            });
        return new ServiceTraffic
        {
            Name = name,
            Instances = service.Instances,
            Healthy = service.Healthy,
            Held = service.Held,
            Meshed = service.Meshed,
            Stats = TrafficStats.Sum(edges).ToCallStats(),
            Subsets = [.. subsets.OrderBy(subset => subset.Subset, Ordinal).ThenBy(subset => subset.Datacenter, Ordinal)],
        };
    }

    /// <summary>The traffic to each service; with <c>to</c> alone, the traffic from each of its callers.</summary>
    private Task ServicesAsync(ApiContext context)
    {
        var scope = Scope(context);
        if (scope.Service is not null)
            context.Access.Require(AclResource.Service, AclAccess.Read, scope.Service);
        var snapshot = Snapshot(context, scope, defaultMinutes: 1);
        var window = scope.Window(snapshot);
        var listsCallers = scope.To is not null;

        // A caller's row shows its edge, with the requests that never arrived.
        var shown = listsCallers ? snapshot.Edges(Includes, scope.EdgeReporterOf) : snapshot.EdgesByEitherName(Includes, scope.ReporterOf);
        var edgesByRow = shown.ToLookup(edge => RowOf(edge.Source, edge.Destination));
        var names = scope.Listed.Union(edgesByRow.Select(row => row.Key)).Order(Ordinal);
        var report = new ServiceTrafficReport
        {
            Window = window.ToObservedWindow(),
            Total = TrafficStats.Sum(snapshot.Edges(Includes, scope.ReporterOf)).ToCallStats(),
            Services = [.. names.Select(name => Summarize(name, scope.Describe(name), edgesByRow[name]))],
        };
        return context.JsonAsync(report, MeshJson.Default.ServiceTrafficReport);

        string RowOf(string source, string destination) => listsCallers ? source : destination;

        bool Includes(string source, string destination)
        {
            var row = RowOf(source, destination);
            return scope.Includes(source, destination) && scope.Lists(row) && (scope.Service is null || scope.Service == row);
        }
    }

    private Task EdgesAsync(ApiContext context)
    {
        var scope = Scope(context);
        var snapshot = Snapshot(context, scope, defaultMinutes: 1);
        var window = scope.Window(snapshot);
        var edges = snapshot.Edges(scope.Includes, scope.EdgeReporterOf)
            .OrderBy(edge => edge.Source, Ordinal)
            .ThenBy(edge => edge.Destination, Ordinal)
            .ThenBy(edge => edge.Subset, Ordinal)
            .ThenBy(edge => edge.Datacenter, Ordinal)
            .ThenBy(edge => edge.SourceDatacenter, Ordinal)
            .ThenBy(edge => edge.Protocol);
        var report = new EdgeTrafficReport { Window = window.ToObservedWindow(), Edges = [.. edges.Select(edge => edge.ToEdgeTraffic())] };
        return context.JsonAsync(report, MeshJson.Default.EdgeTrafficReport);
    }

    /// <summary>Selects calls by the subset under which they were reported; null for all calls.</summary>
    private static Func<string, bool>? SubsetFilter(ApiContext context, string? subset) => context.Query.Value("instances") switch
    {
        "" => subset is null ? null : reported => reported == subset,
        var instances when subset is not null => throw TrafficQuery.Invalid("instances", instances, "cannot be combined with subset"),
        "held" => reported => GuardedVersions.SubsetBehind(reported) is not null,
        "other" => reported => GuardedVersions.SubsetBehind(reported) is null,
        var instances => throw TrafficQuery.Invalid("instances", instances, "must be held or other"),
    };

    /// <summary>The traffic in each step, and the total of the same calls.</summary>
    private Task SeriesAsync(ApiContext context)
    {
        var scope = Scope(context);

        // Read first, so that the snapshot has every report of this period.
        var reported = store.ReportedPeriod;
        var snapshot = Snapshot(context, scope, defaultMinutes: 15);
        var subset = TrafficQuery.Subset(context);
        if (subset is not null && scope.To is null)
            throw TrafficQuery.Invalid("subset", subset, "needs the parameter to, which names its service");
        var isWanted = SubsetFilter(context, subset);

        // Only a caller knows the subset. It could claim anything, so it counts only if the token may read it.
        bool Includes(string source, string destination) =>
            scope.Includes(source, destination) && (isWanted is null || scope.CanRead(source));
        Reporter ReporterOf(string source, string destination) =>
            isWanted is null ? scope.ReporterOf(source, destination) : Reporter.Source;

        var window = scope.Window(snapshot);
        var (stepMs, points) = snapshot.Points(reported, Includes, ReporterOf, isWanted);
        var edges = snapshot.Edges(Includes, ReporterOf).Where(edge => isWanted is null || isWanted(edge.Subset));
        var series = new TrafficSeries
        {
            Window = window.ToObservedWindow(),
            Subset = subset,
            Total = TrafficStats.Sum(edges).ToCallStats(),
            StepSeconds = stepMs / 1000,
            Points = points.ConvertAll(point => new SeriesPoint
            {
                Time = point.Time,
                Stats = point.Stats?.ToCallStats(),
                PerSecond = point.Stats?.ToCallRates(point.Seconds),
            }),
        };
        return context.JsonAsync(series, MeshJson.Default.TrafficSeries);
    }

    private Task MapAsync(ApiContext context)
    {
        var limit = TrafficQuery.Number(context, "limit", 4, 5000) ?? 500;
        var scope = Scope(context, "focus");
        var snapshot = Snapshot(context, scope, defaultMinutes: 1);
        var window = scope.Window(snapshot);
        var edges = snapshot.EdgesByEitherName(scope.Includes, scope.EdgeReporterOf);
        var map = new TrafficMap(scope, edges, context.Query.Value("group"), limit);
        var received = snapshot.Edges(scope.Includes, (_, _) => Reporter.Destination);
        return context.JsonAsync(map.ToServiceMap(window, received), MeshJson.Default.ServiceMap);
    }

    private Task BreakdownAsync(ApiContext context)
    {
        var scope = Scope(context);
        var query = new BreakdownQuery(context, scope, Snapshot(context, scope, defaultMinutes: 1), state.View.Catalog);
        return context.JsonAsync(query.Run(store), MeshJson.Default.TrafficBreakdown);
    }

    private TrafficScope Scope(ApiContext context, string either = "service") =>
        new(context, Catalog, state.View, either);

    private TrafficSnapshot Snapshot(ApiContext context, TrafficScope scope, int defaultMinutes) =>
        store.Snapshot(TrafficQuery.Window(context) ?? TimeSpan.FromMinutes(defaultMinutes), scope.Named);

    private Dictionary<string, CatalogService> Catalog()
    {
        var catalog = state.View.Catalog;
        var version = (catalog.ServicesIndex, catalog.ChecksIndex);
        var cached = _catalog;
        if (cached is null || cached.Version != version)
            _catalog = cached = new CachedCatalog(version, CatalogService.All(catalog));
        return cached.Services;
    }

    private sealed record CachedCatalog((ulong Services, ulong Checks) Version, Dictionary<string, CatalogService> Services);
}
