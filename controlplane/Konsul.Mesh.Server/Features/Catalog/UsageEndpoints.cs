using System.Text.Json;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary><c>/v1/operator/usage</c>: catalog usage counts.</summary>
internal sealed class UsageEndpoints(BlockingQueries queries, ApiSettings settings) : IEndpoints
{
    private static readonly ServiceKind[] MeshKinds =
        [ServiceKind.ConnectProxy, ServiceKind.MeshGateway, ServiceKind.IngressGateway, ServiceKind.TerminatingGateway];

    public IEnumerable<ApiRoute> Routes => [new ApiRoute("/v1/operator/usage").Get(RouteRule.Read(AclResource.Operator), UsageAsync)];

    private async Task UsageAsync(ApiContext context)
    {
        var (catalog, index) = await queries.ReadAsync(context, [Topic.Services, Topic.Nodes], view => new BlockingResult<(CatalogView, ulong)>(
            IndexOf(view.Catalog), (view.Catalog, IndexOf(view.Catalog))));
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteStartObject("Usage");
            w.WritePropertyName(settings.Datacenter);
            Write(w, catalog);
            w.WriteEndObject();
            w.WriteNumber("Index", index);
            w.WriteNumber("LastContact", 0);
            w.WriteBoolean("KnownLeader", context.LeaderAge is not null);
            w.WriteString("ConsistencyLevel", context.Read.Consistency);
            w.WriteEndObject();
        });
    }

    private static ulong IndexOf(CatalogView catalog) => Math.Max(catalog.ServicesIndex, catalog.NodesIndex);

    private static void Write(Utf8JsonWriter w, CatalogView catalog)
    {
        var kinds = catalog.AllInstances.CountBy(i => i.Kind).ToDictionary();
        w.WriteStartObject();
        w.WriteNumber("Nodes", catalog.NodeCount);
        w.WriteNumber("Services", catalog.ServiceNames.Count());
        w.WriteNumber("ServiceInstances", catalog.InstanceCount);
        w.WriteStartObject("ConnectServiceInstances");
        w.WriteNumber("connect-native", catalog.AllInstances.Count(i => i.ConnectNative));
        foreach (var kind in MeshKinds)
            w.WriteNumber(ServiceResponse.KindWord(kind), kinds.GetValueOrDefault(kind));
        w.WriteEndObject();
        w.WriteNumber("BillableServiceInstances", kinds.GetValueOrDefault(ServiceKind.Typical));
        w.WriteEndObject();
    }
}
