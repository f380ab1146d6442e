using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary><c>/v1/mesh/traffic/</c>: recent traffic by service, by edge, over time, as a map and broken down.</summary>
internal sealed class TrafficEndpoints(TrafficStore store, ReplicatedState state) : IEndpoints
{
    private static readonly StringComparer Ordinal = StringComparer.Ordinal;

    private Tuple<(ulong, ulong), Dictionary<string, CatalogService>>? _catalog;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/mesh/traffic/services") { AllNamespaces = true }.Get(RouteRule.Filtered, ServicesAsync),
        new ApiRoute("/v1/mesh/traffic/edges") { AllNamespaces = true }.Get(RouteRule.Filtered, EdgesAsync),
        new ApiRoute("/v1/mesh/traffic/series") { AllNamespaces = true }.Get(RouteRule.Filtered, SeriesAsync),
        new ApiRoute("/v1/mesh/traffic/map") { AllNamespaces = true }.Get(RouteRule.Filtered, MapAsync),
        new ApiRoute("/v1/mesh/traffic/breakdown") { Namespaced = true }.Get(RouteRule.Handler, BreakdownAsync),
    ];

    private static Task RespondAsync(ApiContext context, TrafficWindow window, Action<Utf8JsonWriter> members) => context.JsonAsync(w =>
    {
        w.WriteStartObject();
        window.Write(w);
        members(w);
        w.WriteEndObject();
    });

    /// <summary>The traffic to each service; with <c>to</c> alone, the traffic from each of its callers.</summary>
    private Task ServicesAsync(ApiContext context)
    {
        var scope = Scope(context);
        if (scope.Service is not null)
            context.Access.Require(AclResource.Service, AclAccess.Read, scope.Service);
        var snapshot = Snapshot(context, 1);
        var window = scope.Window(snapshot);
        Func<string, string, string> row = scope.To is null ? (_, destination) => destination : (source, _) => source;
        bool Includes(string s, string d) => scope.Includes(s, d) && scope.Lists(row(s, d)) && (scope.Service ?? row(s, d)) == row(s, d);
        var edges = snapshot.Edges(Includes, scope.ReporterOf);

        // A caller's row shows its edge, with the requests that never arrived.
        var shown = scope.To is null
            ? snapshot.EdgesByEitherName(Includes, scope.ReporterOf)
            : snapshot.Edges(Includes, scope.EdgeReporterOf);
        var rows = shown.ToLookup(e => row(e.Source, e.Destination));
        return RespondAsync(context, window, w =>
        {
            TrafficStats.Sum(edges).Write(w, "Total");
            w.WriteObjects("Services", scope.Listed.Union(rows.Select(r => r.Key)).Order(Ordinal), name =>
            {
                var service = scope.Describe(name);
                w.WriteString("Name", name);
                w.WriteNumber("Instances", service.Instances);
                w.WriteNumber("Healthy", service.Healthy);
                w.WriteNumber("Meshed", service.Meshed);
                TrafficStats.Sum(rows[name]).Write(w);
                var subsets = rows[name].GroupBy(e => (e.Subset, e.Datacenter));
                w.WriteObjects("Subsets", subsets.OrderBy(s => s.Key.Subset, Ordinal).ThenBy(s => s.Key.Datacenter, Ordinal), subset =>
                {
                    w.WriteString("Subset", subset.Key.Subset);
                    w.WriteString("Datacenter", subset.Key.Datacenter);
                    TrafficStats.Sum(subset).Write(w);
                });
            });
        });
    }

    private Task EdgesAsync(ApiContext context)
    {
        var (scope, snapshot) = (Scope(context), Snapshot(context, 1));
        var window = scope.Window(snapshot);
        var edges = snapshot.Edges(scope.Includes, scope.EdgeReporterOf).OrderBy(e => e.Source, Ordinal)
            .ThenBy(e => e.Destination, Ordinal)
            .ThenBy(e => e.Subset, Ordinal).ThenBy(e => e.Datacenter, Ordinal).ThenBy(e => e.SourceDatacenter, Ordinal)
            .ThenBy(e => e.Protocol);
        return RespondAsync(context, window, w => w.WriteObjects("Edges", edges, edge =>
        {
            w.WriteString("Source", edge.Source);
            w.WriteString("SourceDatacenter", edge.SourceDatacenter);
            w.WriteString("Destination", edge.Destination);
            w.WriteString("Datacenter", edge.Datacenter);
            w.WriteString("Subset", edge.Subset);
            w.WriteString("Protocol", edge.Protocol.ToString().ToLowerInvariant());
            w.WriteBoolean("MutualTLS", edge.MutualTls);
            edge.Stats.Write(w);
        }));
    }

    /// <summary>The traffic in each step, and the total of the same calls.</summary>
    private Task SeriesAsync(ApiContext context)
    {
        var (scope, snapshot) = (Scope(context), Snapshot(context, 15));
        var subset = TrafficQuery.Subset(context);
        if (subset is not null && scope.To is null)
            throw TrafficQuery.Invalid("subset", subset, "needs the parameter to, which names its service");

        // Only a caller knows the subset. It could claim anything, so it counts only if the token may read it.
        bool Includes(string source, string destination) =>
            scope.Includes(source, destination) && (subset is null || scope.CanRead(source));
        Reporter ReporterOf(string source, string destination) => subset is null ? scope.ReporterOf(source, destination) : Reporter.Source;

        var window = scope.Window(snapshot);
        var (step, points) = snapshot.Points(Includes, ReporterOf, subset);
        var edges = snapshot.Edges(Includes, ReporterOf).Where(edge => subset is null || edge.Subset == subset);
        return RespondAsync(context, window, w =>
        {
            w.WriteNonEmpty("Subset", subset ?? "");
            TrafficStats.Sum(edges).Write(w, "Total");
            w.WriteNumber("StepSeconds", step / 1000);
            w.WriteObjects("Points", points, point =>
            {
                w.WriteTime("Time", point.Time);
                if (point.Stats is null)
                    w.WriteNull("Stats");
                point.Stats?.Write(w);
                point.Stats?.WriteRates(w, point.Seconds);
            });
        });
    }

    private Task MapAsync(ApiContext context)
    {
        var limit = TrafficQuery.Number(context, "limit", 4, 5000) ?? 500;
        var (scope, snapshot) = (Scope(context, "focus"), Snapshot(context, 1));
        var window = scope.Window(snapshot);
        var edges = snapshot.EdgesByEitherName(scope.Includes, scope.EdgeReporterOf);
        var map = new TrafficMap(scope, edges, context.Query.Value("group"), limit);
        return RespondAsync(context, window, w => map.Write(w, snapshot.Edges(scope.Includes, (_, _) => Reporter.Destination)));
    }

    private Task BreakdownAsync(ApiContext context)
    {
        var query = new BreakdownQuery(context, Scope(context), Snapshot(context, 1), state.View.Catalog);
        var (window, lines) = query.Run(store);
        return RespondAsync(context, window, w => query.Write(w, lines));
    }

    private TrafficScope Scope(ApiContext context, string either = "service") =>
        new(context, Catalog(), state.View, either);

    private TrafficSnapshot Snapshot(ApiContext context, int defaultMinutes) =>
        store.Snapshot(TrafficQuery.Window(context) ?? TimeSpan.FromMinutes(defaultMinutes));

    private Dictionary<string, CatalogService> Catalog()
    {
        var catalog = state.View.Catalog;
        var version = (catalog.ServicesIndex, catalog.ChecksIndex);
        return (_catalog is { } cached && cached.Item1 == version ? cached : _catalog = new(version, CatalogService.All(catalog))).Item2;
    }
}
