using System.Text.Json;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary><c>/v1/internal/ui/*</c>: summaries used by Consul's web UI and other clients.</summary>
internal sealed class UiEndpoints(BlockingQueries queries, ApiSettings settings) : IEndpoints
{
    private readonly FilterSchema _services = FilterSchemas.Joined;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/internal/ui/services") { AllNamespaces = true }.Get(RouteRule.Filtered, ServicesAsync),
        new ApiRoute("/v1/internal/ui/nodes") { AllNamespaces = true }.Get(RouteRule.Filtered, NodesAsync),
        new ApiRoute("/v1/internal/ui/node/", "Missing node name") { AllNamespaces = true }.Get(RouteRule.Filtered, NodeAsync),
        new ApiRoute("/v1/internal/ui/catalog-overview").Get(RouteRule.Read(AclResource.Operator), OverviewAsync),
    ];

    private async Task ServicesAsync(ApiContext context)
    {
        var filter = InstanceFilter.Parse(context.Query);
        var summaries = await queries.ReadAsync(context, [Topic.Services, Topic.Checks, Topic.Nodes], view => new BlockingResult<List<ServiceOverview>>(
            IndexOf(view.Catalog),
            [
                .. FilteredResponse.Filter(
                        context, filter.Apply(view.Catalog, view.Catalog.AllInstances.Where(context.Lists)),
                        static (w, e) => ServiceResponse.WriteJoined(w, e.Node, e.Service), _services)
                    .GroupBy(e => e.Service.QualifiedName, StringComparer.Ordinal).OrderBy(g => g.Key, StringComparer.Ordinal)
                    .Select(g => ServiceOverview.Of(view.Catalog, settings.Datacenter, g.Key, [.. g.Select(e => e.Service)])),
            ]));
        await context.ListAsync(summaries, ServiceOverviewResponse.Write);
    }

    private async Task NodesAsync(ApiContext context)
    {
        var filter = InstanceFilter.Parse(context.Query);
        var (view, nodes) = await queries.ReadAsync(context, [Topic.Services, Topic.Checks, Topic.Nodes], view => new BlockingResult<(CatalogView, List<Node>)>(
            IndexOf(view.Catalog), (view.Catalog, [.. view.Catalog.Nodes.Where(n => context.Sees.Node(n.Name) && filter.Takes(n))])));
        context.NoteLeftOut(nodes.SelectMany(n => view.InstancesOn(n.Name)).Where(context.Lists));
        context.NoteLeftOut(nodes.SelectMany(n => view.Checks(n.Name)).Where(context.Lists));
        await FilteredResponse.ListAsync(context, nodes, (w, n) => WriteNode(w, context, view, n));
    }

    /// <summary>A node that is unknown is null, as in Consul.</summary>
    private async Task NodeAsync(ApiContext context)
    {
        var name = context.Parameter;
        var (view, node) = await queries.ReadAsync(context, [Topic.Node(name)], view =>
        {
            var seen = view.Catalog.Node(name) is { } found && context.Sees.Node(name) ? found : null;
            return new BlockingResult<(CatalogView, Node?)>(view.Catalog.NodeIndex(name), (view.Catalog, seen), Missing: seen is null);
        });
        await context.JsonAsync(w =>
        {
            if (node is null)
                w.WriteNullValue();
            else
                WriteNode(w, context, view, node);
        });
    }

    private async Task OverviewAsync(ApiContext context)
    {
        var catalog = await queries.ReadAsync(
            context, [Topic.Services, Topic.Checks, Topic.Nodes], view => new BlockingResult<CatalogView>(IndexOf(view.Catalog), view.Catalog));
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            Tally.Write(w, "Nodes", catalog.Nodes.Select(n => catalog.StatusOf(n.Name, "")));
            Tally.Write(w, "Services", catalog.AllInstances.Select(i => catalog.StatusOf(i.Node, i.Id)));
            Tally.Write(w, "Checks", catalog.AllChecks.Select(c => c.Status));
            w.WriteEndObject();
        });
    }

    private static ulong IndexOf(CatalogView catalog) => Math.Max(Math.Max(catalog.ServicesIndex, catalog.ChecksIndex), catalog.NodesIndex);

    private static void WriteNode(Utf8JsonWriter w, ApiContext context, CatalogView catalog, Node node)
    {
        w.WriteStartObject();
        w.WriteString("ID", node.Id);
        w.WriteString("Node", node.Name);
        w.WriteString("Address", node.Address);
        w.WriteString("Datacenter", node.Datacenter);
        w.WriteMap("TaggedAddresses", node.TaggedAddresses);
        w.WriteMap("Meta", node.Meta);
        w.WritePropertyName("Services");
        w.WriteList(catalog.InstancesOn(node.Name).Where(context.Lists), ServiceResponse.WriteOfNode);
        w.WritePropertyName("Checks");
        w.WriteList(catalog.Checks(node.Name).Where(context.Lists), CheckResponse.For(context.Sees));
        w.WriteEndObject();
    }

    /// <summary>Writes passing, warning and critical counts.</summary>
    private static class Tally
    {
        public static void Write(Utf8JsonWriter w, string name, IEnumerable<CheckStatus> all)
        {
            var counts = all.CountBy(s => s).ToDictionary();
            w.WriteStartArray(name);
            w.WriteStartObject();
            w.WriteNumber("Total", counts.Values.Sum());
            w.WriteNumber("Passing", counts.GetValueOrDefault(CheckStatus.Passing));
            w.WriteNumber("Warning", counts.GetValueOrDefault(CheckStatus.Warning));
            w.WriteNumber("Critical", counts.GetValueOrDefault(CheckStatus.Critical));
            w.WriteEndObject();
            w.WriteEndArray();
        }
    }
}
