using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary><c>/v1/catalog/gateway-services/</c>: the services behind a gateway.</summary>
internal sealed class GatewayEndpoints(BlockingQueries queries) : IEndpoints
{
    private static readonly string[] Kinds = [TerminatingGateway.KindWord, IngressGateway.KindWord, ServiceDefaults.KindWord];

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/catalog/gateway-services/", "Missing gateway name") { AllNamespaces = true }.Get(RouteRule.Filtered, ServicesAsync),
    ];

    private async Task ServicesAsync(ApiContext context)
    {
        var gateway = context.Qualify(context.Parameter);
        var links = await queries.ReadAsync(
            context,
            [
                Topic.Services, Topic.ConfigEntries(ServiceDefaults.KindWord), Topic.ConfigEntry(TerminatingGateway.KindWord, gateway),
                Topic.ConfigEntry(IngressGateway.KindWord, gateway),
            ],
            view => new BlockingResult<List<GatewayLink>>(
                Math.Max(view.Catalog.ServicesIndex, Kinds.Max(view.Config.IndexOf)),
                [.. GatewayLink.Of(view, gateway).Where(l => context.Sees.Service(gateway) && context.Sees.Service(l.Service))]));
        await context.ListAsync(links, Write);
    }

    private static void Write(Utf8JsonWriter w, GatewayLink link)
    {
        w.WriteStartObject();
        WriteName(w, "Gateway", link.Gateway);
        WriteName(w, "Service", link.Service);
        w.WriteString("GatewayKind", link.Kind);
        if (link.Port > 0)
            w.WriteNumber("Port", link.Port);
        w.WriteNonEmpty("Protocol", link.Protocol);
        if (!link.Hosts.IsEmpty)
            w.WriteStrings("Hosts", link.Hosts);
        if (link.Outside is { } outside)
        {
            w.WriteNonEmpty("CAFile", outside.CaFile);
            w.WriteNonEmpty("CertFile", outside.CertFile);
            w.WriteNonEmpty("KeyFile", outside.KeyFile);
            w.WriteNonEmpty("SNI", outside.Sni);
        }

        if (link.FromWildcard)
            w.WriteBoolean("FromWildcard", true);
        w.WriteEndObject();
    }

    private static void WriteName(Utf8JsonWriter w, string field, string qualified)
    {
        w.WriteStartObject(field);
        var (ns, name) = QualifiedName.Split(qualified);
        w.WriteString("Name", name);
        w.WriteNonEmpty("Namespace", CatalogName.Marker(ns) ?? "");
        w.WriteEndObject();
    }
}
