using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using static Konsul.Mesh.Formats.GatewayApi.RouteSpec;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Reads the filters of a route's rule or backend.</summary>
/// <param name="ns">That of the route.</param>
/// <param name="probe">Gets a route with the settings of one field, which the rules of config entries must accept.</param>
internal sealed class FilterParser(bool grpc, string ns, bool isForGateway, Action<SpecNode, ServiceRoute> probe)
{
    public const string Incompatible = "IncompatibleFilters";

    /// <param name="matches">The rule's matches; null for the filters of a backend.</param>
    public Filters Parse(SpecNode list, List<RouteSpec.Match>? matches)
    {
        var supported = SupportedTypes(isOfBackend: matches is null);
        var (filters, seen) = (new Filters(), new HashSet<string>());
        foreach (var item in list.Items)
        {
            _ = item["type"].Required;
            var type = item["type"].OneOf(supported);
            if (!seen.Add(type) && type is not ("RequestMirror" or "ExtensionRef"))
                throw new SpecException(item.Path, $"only one {type} filter is supported", Incompatible);
            if (seen.Contains("RequestRedirect")
                && seen.FirstOrDefault(t => t is "URLRewrite" or "RequestMirror") is { } other)
                throw new SpecException(item.Path, $"RequestRedirect cannot be combined with {other}", Incompatible);
            var name = JsonNamingPolicy.CamelCase.ConvertName(type);
            var config = item.Only("type", name)[name] is { IsSet: true } set ? set : throw item[name].Error("is required");
            filters = type switch
            {
                "RequestHeaderModifier" => filters with { RequestHeaders = ParseModifiers(config) },
                "ResponseHeaderModifier" => filters with { ResponseHeaders = ParseModifiers(config) },
                "CORS" => filters with { Cors = ParseCors(config) },
                "RequestMirror" => filters with { Mirrors = filters.Mirrors.Add(ParseMirror(config)) },
                "ExtensionRef" => filters with { Extensions = filters.Extensions.Add(ParseExtension(config)) },
                "ExternalAuth" => filters with { Edge = RouteFilterParser.ParseExternalAuth(config, ns) },
                "RequestRedirect" => ParseRedirect(config, ParsePath(config["path"], filters, matches!)),
                _ => ParseRewrite(config, filters, matches!),
            };
        }

        return filters.Host is null ? filters : filters with
        {
            RequestHeaders = HeaderModifiers.Join(
                filters.RequestHeaders, new() { Set = new HeaderModifiers().Set.Add("Host", filters.Host) }),
        };
    }

    private static Extension ParseExtension(SpecNode node) =>
        (node.Only("group", "kind", "name")["group"].Text, node["kind"].Text) == (RouteFilterParser.Group, RouteFilterParser.Kind)
            ? new(node.Path, node["name"].Required)
            : throw node.Error($"only the kind {RouteFilterParser.Kind} of the group {RouteFilterParser.Group} is supported");

    private string[] SupportedTypes(bool isOfBackend)
    {
        string[] headers = ["RequestHeaderModifier", "ResponseHeaderModifier"];
        if (isOfBackend)
            return headers;

        string[] ofHttp = grpc ? [] : ["RequestRedirect", "URLRewrite", "CORS"];
        string[] ofGateways = isForGateway ? ["ExtensionRef", "ExternalAuth"] : [];
        return [.. headers, "RequestMirror", .. ofHttp, .. ofGateways];
    }

    private HeaderModifiers ParseModifiers(SpecNode node)
    {
        node.Only("set", "add", "remove");
        var remove = node["remove"].Items.Select(name => name.Required);
        var edits = new HeaderModifiers { Set = Map(node["set"]), Add = Map(node["add"]), Remove = [.. remove] };
        probe(node, new() { Destination = new() { RequestHeaders = edits } });
        return edits;

        static ImmutableSortedDictionary<string, string> Map(SpecNode list) => list.Items
            .DistinctBy(header => header.Only("name", "value")["name"].Required, StringComparer.OrdinalIgnoreCase)
            .ToImmutableSortedDictionary(header => header["name"].Required, header => header["value"].Text ?? "");
    }

    private CorsPolicy ParseCors(SpecNode node)
    {
        node.Only("allowOrigins", "allowMethods", "allowHeaders", "exposeHeaders", "allowCredentials", "maxAge");
        var cors = new CorsPolicy
        {
            AllowOrigins = [.. node["allowOrigins"].Items.Select(origin => origin.Required)],
            AllowMethods = [.. node["allowMethods"].Items.Select(method => method.Required)],
            AllowHeaders = [.. node["allowHeaders"].Items.Select(name => name.Required)],
            ExposeHeaders = [.. node["exposeHeaders"].Items.Select(name => name.Required)],
            AllowCredentials = node["allowCredentials"].IsTrue,
            MaxAge = node["maxAge"].Number(1, int.MaxValue) ?? 0,
        };
        probe(node, new() { Cors = cors });
        return cors;
    }

    private Mirror ParseMirror(SpecNode node)
    {
        var fraction = node.Only("backendRef", "percent", "fraction")["fraction"].Only("numerator", "denominator");
        if (fraction.IsSet && node["percent"].IsSet)
            throw node.Error("only one of percent and fraction may be set");
        var denominator = fraction["denominator"].Number(1, int.MaxValue) ?? 100;
        double? percent = fraction.IsSet
            ? 100.0 * (fraction["numerator"].Number(0, denominator) ?? throw fraction["numerator"].Error("is required")) / denominator
            : node["percent"].Number(0, 100);
        return new Mirror(Reference.Parse(node["backendRef"].Only("group", "kind", "namespace", "name", "port"), ns), percent);
    }

    private Filters ParseRedirect(SpecNode node, Filters filters)
    {
        node.Only("scheme", "hostname", "port", "path", "statusCode");
        var redirect = new ServiceRouteRedirect
        {
            Scheme = node["scheme"].Text ?? "",
            Host = node["hostname"].Text ?? "",
            Port = node["port"].Number(1, 65535) ?? 0,
            StatusCode = node["statusCode"].Number(300, 399) ?? 302,
        };
        probe(node, new() { Redirect = redirect with { Path = "/" } });
        return filters with { Redirect = redirect };
    }

    private static Filters ParseRewrite(SpecNode node, Filters filters, List<RouteSpec.Match> matches)
    {
        var host = node.Only("hostname", "path")["hostname"].Text;
        if (host is not null && !Names.IsHostName(host))
            throw node["hostname"].Error("must be a host name");
        return ParsePath(node["path"], filters with { Host = host }, matches);
    }

    private static Filters ParsePath(SpecNode path, Filters filters, List<RouteSpec.Match> matches)
    {
        if (!path.IsSet)
            return filters;
        _ = path["type"].Required;
        var isFull = path["type"].OneOf("ReplaceFullPath", "ReplacePrefixMatch") == "ReplaceFullPath";
        var name = isFull ? "replaceFullPath" : "replacePrefixMatch";
        var value = path.Only("type", name)[name].Text ?? throw path[name].Error("is required");
        if (value is [not '/', ..] || value.Any(c => char.IsControl(c) || c is ' ' or '?' or '#'))
            throw path[name].Error($"\"{DisplayText.Of(value)}\" is not an absolute path");
        return isFull ? filters with { FullPath = value.Length > 0 ? value : "/" }
            : matches.TrueForAll(m => m.Http.PathPrefix.Length > 0) ? filters with { Prefix = value.TrimEnd('/') }
            : throw path["type"].Error("ReplacePrefixMatch requires PathPrefix matches");
    }
}
