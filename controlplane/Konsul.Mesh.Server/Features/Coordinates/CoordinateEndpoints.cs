using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.Server.Features.Cluster;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Network;

namespace Konsul.Mesh.Server.Features.Coordinates;

/// <summary><c>/v1/coordinate/*</c>: network coordinates, as reported by clients.</summary>
internal sealed class CoordinateEndpoints(ReplicatedState state, BlockingQueries queries, MemberList members, ApiSettings settings) : IEndpoints
{
    private static readonly FilterSchema Schema = FilterSchema.Of(CoordinateResponse.Origin("x"), CoordinateResponse.Write);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/coordinate/datacenters").Get(RouteRule.Filtered, DatacentersAsync),
        new ApiRoute("/v1/coordinate/nodes").Get(RouteRule.Filtered, NodesAsync),
        new ApiRoute("/v1/coordinate/node/", "Missing node name").Get(RouteRule.Read(AclResource.Node), NodeAsync),
        new ApiRoute("/v1/coordinate/update").Put(RouteRule.Handler, UpdateAsync),
    ];

    /// <summary>Lists the servers twice, as Consul does: by LAN name and by WAN name.</summary>
    private Task DatacentersAsync(ApiContext context)
    {
        var servers = members.All().Where(m => context.Sees.Node(m.Name)).Select(m => CoordinateResponse.OfNode(state.View, m.Name)).ToList();
        return context.JsonAsync(w => w.WriteList(["lan", "wan"], (_, area) =>
        {
            w.WriteStartObject();
            w.WriteString("Datacenter", settings.Datacenter);
            w.WriteString("AreaID", area);
            w.WritePropertyName("Coordinates");
            w.WriteList(area == "lan" ? servers : servers.Select(s => s with { Node = $"{s.Node}.{settings.Datacenter}" }), CoordinateResponse.Write);
            w.WriteEndObject();
        }));
    }

    private async Task NodesAsync(ApiContext context)
    {
        var segment = context.Query.Has("segment") ? context.Query.Value("segment") : null;
        var found = await queries.ReadAsync(context, [Topic.Coordinates, Topic.Nodes], view => new BlockingResult<List<NetworkCoordinate>>(
            IndexOf(view), [.. All(view).Where(c => context.Sees.Node(c.Node) && (segment is null || c.Segment == segment))]));
        await FilteredResponse.ListAsync(context, found, CoordinateResponse.Write, Schema);
    }

    private async Task NodeAsync(ApiContext context)
    {
        var node = context.Parameter;
        var found = await queries.ReadAsync(context, [Topic.Coordinates, Topic.Node(node)], view =>
        {
            var own = All(view).Where(c => c.Node == node && context.Sees.Node(node)).ToList();
            return new BlockingResult<List<NetworkCoordinate>>(IndexOf(view), own, Missing: own.Count == 0);
        });
        if (found.Count == 0)
            await context.EmptyAsync(404);
        else
            await context.JsonAsync(w => w.WriteList(found, CoordinateResponse.Write));
    }

    private async Task UpdateAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(CoordinateRequest.Shape);
        var coordinate = body.ToCoordinate();
        await state.WriteAsync(context.Access, new UpdateCoordinates { Coordinates = [coordinate] }, context.Aborted);
        await context.EmptyAsync();
    }

    private static ulong IndexOf(StateView view) => Math.Max(view.Network.CoordinatesIndex, view.Catalog.NodesIndex);

    private IEnumerable<NetworkCoordinate> All(StateView view) => view.Network.Coordinates
        .Concat(members.All().Where(m => !view.Network.Of(m.Name).Any() && view.Catalog.Node(m.Name) is not null).Select(m => CoordinateResponse.Origin(m.Name)))
        .OrderBy(c => c.Node, StringComparer.Ordinal);
}
