using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Converts the CORS annotations of one Ingress. It leaves out the items that the CRD would refuse, which allows less.</summary>
internal sealed partial class CorsAnnotations(NginxSettings annotations)
{
    private const int DefaultMaxAge = 1_728_000;

    private static readonly string[] DefaultMethods = ["GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"];
    private static readonly string[] KnownMethods = [.. DefaultMethods, "HEAD", "CONNECT", "TRACE"];

    private static readonly string[] DefaultHeaders =
    [
        "DNT", "Keep-Alive", "User-Agent", "X-Requested-With", "If-Modified-Since", "Cache-Control", "Content-Type", "Range",
        "Authorization",
    ];

    /// <returns>The filter; null if no origin is left.</returns>
    public JsonObject? Read()
    {
        var origins = Items("cors-allow-origin", ["*"], origin => origin == "*" || WebOrigin().IsMatch(origin));
        var methods = Items("cors-allow-methods", DefaultMethods, method => KnownMethods.Contains(method.ToUpperInvariant()));
        var (allowsAll, credentials) = (origins.Contains("*"), annotations.Flag("cors-allow-credentials"));

        // nginx responds with a literal *. A Gateway would name the origin instead, and so allow more.
        if (allowsAll && credentials == true)
            annotations.Skip("cors-allow-credentials", "browsers send none while every origin is allowed; list the origins");

        var policy = new JsonObject
        {
            ["allowOrigins"] = Filters.Strings(allowsAll ? ["*"] : origins),
            ["allowMethods"] = Filters.Strings(methods.Select(method => method.ToUpperInvariant()).Distinct()),
            ["allowHeaders"] = Filters.Strings(Items("cors-allow-headers", DefaultHeaders, header => header != "*")),
            ["exposeHeaders"] = annotations.List("cors-expose-headers") is [_, ..] exposed ? Filters.Strings(exposed.Distinct()) : null,
            ["allowCredentials"] = credentials != false && !allowsAll,
            ["maxAge"] = Math.Max(1, annotations.Number("cors-max-age") ?? DefaultMaxAge),
        };
        return origins.Length == 0 ? null : Filters.Cors(policy);
    }

    [GeneratedRegex(@"\Ahttps?://(?:\*\.)?[-A-Za-z0-9]+(?:\.[-A-Za-z0-9]+)*(?::[0-9]{1,5})?\z")]
    private static partial Regex WebOrigin();

    private string[] Items(string name, string[] defaults, Func<string, bool> isAllowed)
    {
        var written = annotations.List(name);
        foreach (var item in written.Where(item => !isAllowed(item)))
            annotations.Warn(name, $"{DisplayText.Of(item)} is left out, because the Gateway API's CORS filter cannot have it");
        return written.Length == 0 ? defaults : [.. written.Where(isAllowed).Distinct()];
    }
}
