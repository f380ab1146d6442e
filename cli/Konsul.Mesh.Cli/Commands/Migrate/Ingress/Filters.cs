using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Builds the filters of an HTTPRoute's rule.</summary>
internal static class Filters
{
    /// <param name="scheme">Null keeps that of the request, as for the host and the path.</param>
    public static JsonObject Redirect(int status, string? scheme = null, string? host = null, int? port = null, string? path = null)
    {
        JsonObject redirect = new()
        {
            ["scheme"] = scheme,
            ["hostname"] = host,
            ["port"] = port,
            ["path"] = path is null ? null : FullPath(path),
            ["statusCode"] = status,
        };
        return Of("RequestRedirect", "requestRedirect", redirect);
    }

    public static JsonObject ToHttps() => Redirect(308, scheme: "https");

    public static JsonObject ReplacePath(string path) => Of("URLRewrite", "urlRewrite", new() { ["path"] = FullPath(path) });

    public static JsonObject Cors(JsonObject policy) => Of("CORS", "cors", policy);

    /// <returns>Null for no headers.</returns>
    public static JsonObject? SetRequestHeaders(IReadOnlyDictionary<string, string> headers) =>
        headers.Count == 0 ? null : Of("RequestHeaderModifier", "requestHeaderModifier", Set(headers));

    /// <inheritdoc cref="SetRequestHeaders"/>
    public static JsonObject? SetResponseHeaders(IReadOnlyDictionary<string, string> headers) =>
        headers.Count == 0 ? null : Of("ResponseHeaderModifier", "responseHeaderModifier", Set(headers));

    public static JsonObject Extension(string routeFilter) => Of(
        "ExtensionRef", "extensionRef",
        new() { ["group"] = RouteFilterParser.Group, ["kind"] = RouteFilterParser.Kind, ["name"] = routeFilter });

    public static JsonArray Strings(IEnumerable<string> items) => new([.. items.Select(item => (JsonNode)item)]);

    private static JsonObject Of(string type, string field, JsonObject settings) => new() { ["type"] = type, [field] = settings };

    private static JsonObject FullPath(string path) => new() { ["type"] = "ReplaceFullPath", ["replaceFullPath"] = path };

    private static JsonObject Set(IReadOnlyDictionary<string, string> headers) =>
        new() { ["set"] = new JsonArray([.. headers.Select(h => new JsonObject { ["name"] = h.Key, ["value"] = h.Value })]) };
}
