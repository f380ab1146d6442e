using System.Text.Json;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>ServiceSummary, as the web UI lists services.</summary>
internal static class ServiceOverviewResponse
{
    public static void Write(Utf8JsonWriter w, ServiceOverview overview)
    {
        w.WriteStartObject();
        w.WriteNonEmpty("Kind", ServiceResponse.KindWord(overview.Kind));
        var (ns, name) = QualifiedName.Split(overview.Name);
        w.WriteString("Name", name);
        w.WriteNonEmpty("Namespace", CatalogName.Marker(ns) ?? "");
        w.WriteString("Datacenter", overview.Datacenter);
        w.WriteStrings("Tags", overview.Tags);
        w.WriteStrings("Nodes", overview.Nodes);
        w.WriteStrings("ExternalSources", overview.ExternalSources);
        w.WriteNumber("InstanceCount", overview.Instances);
        w.WriteNumber("ChecksPassing", overview.Checks.Count(c => c == CheckStatus.Passing));
        w.WriteNumber("ChecksWarning", overview.Checks.Count(c => c == CheckStatus.Warning));
        w.WriteNumber("ChecksCritical", overview.Checks.Count(c => c == CheckStatus.Critical));
        w.WriteStartObject("GatewayConfig");
        w.WriteEndObject();
        w.WriteBoolean("TransparentProxy", false);
        w.WriteBoolean("ConnectNative", overview.ConnectNative);
        w.WriteBoolean("ConnectedWithProxy", overview.HasSidecar);
        w.WriteBoolean("ConnectedWithGateway", false);
        w.WriteEndObject();
    }
}
