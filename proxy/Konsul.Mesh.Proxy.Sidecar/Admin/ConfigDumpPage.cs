using System.Text.Json.Nodes;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>The body of <c>/config_dump</c>. The sequences are lazy, so that a large page is never in memory whole.</summary>
internal sealed record ConfigDumpPage(
    ulong Version,
    string Service,
    JsonObject Discovery,
    JsonObject Place,
    IEnumerable<JsonObject> Listeners,
    IEnumerable<JsonObject> Ingress,
    IEnumerable<JsonObject> Routes,
    IReadOnlyDictionary<string, RouteTableDump> RouteTables,
    IEnumerable<JsonObject> Clusters,
    IEnumerable<JsonObject> Endpoints,
    IEnumerable<JsonObject> Intentions,
    string DefaultAction,
    string TrustDomain,
    IEnumerable<JsonObject> ExternalAuthorization,
    IEnumerable<JsonObject> Peerings);
