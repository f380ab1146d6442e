using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Reads a RouteFilter, the resource that a route's ExtensionRef filter names.</summary>
public static class RouteFilterParser
{
    public const string Group = "konsul.io";
    public const string Kind = "RouteFilter";
    public const int MaxRegexPriority = 9999;

    /// <summary>The longest that a proxy accepts.</summary>
    public static readonly TimeSpan MaxIdleTimeout = TimeSpan.FromDays(1);

    /// <param name="ns">That of the filter, and so of its routes.</param>
    /// <exception cref="SpecException">Names the first field that is invalid.</exception>
    public static RouteFilterSpec Parse(SpecNode spec, string ns)
    {
        spec.Only(
            "allowedSources", "maxRequestBytes", "compress", "regexRewrite", "regexPriority", "idleTimeout", "basicAuth", "externalAuth");
        var filter = spec["externalAuth"].IsSet ? ParseExternalAuth(spec["externalAuth"], ns) : new RouteFilterSpec();
        filter = filter with
        {
            AllowedSources = spec["allowedSources"].IsSet ? ParseSources(spec["allowedSources"]) : null,
            MaxRequestBytes = spec["maxRequestBytes"].Size(),
            Compress = spec["compress"].IsSet ? spec["compress"].IsTrue : null,
            RegexRewrite = spec["regexRewrite"].IsSet ? ParseRewrite(spec["regexRewrite"]) : null,
            RegexPriority = spec["regexPriority"].Number(0, MaxRegexPriority),
            IdleTimeout = spec["idleTimeout"].IsSet ? ParseIdleTimeout(spec["idleTimeout"]) : null,
            BasicAuth = spec["basicAuth"].IsSet ? ParseBasicAuth(spec["basicAuth"]) : null,
        };
        Validate(filter, spec);
        return filter;
    }

    /// <summary>The fields are those of the Gateway API's experimental ExternalAuth filter, and a timeout.</summary>
    internal static RouteFilterSpec ParseExternalAuth(SpecNode node, string ns)
    {
        node.Only("protocol", "backendRef", "http", "grpc", "forwardBody", "timeout");
        var isGrpc = node["protocol"].OneOf("HTTP", "GRPC") == "GRPC";
        if (isGrpc && node["http"].IsSet)
            throw node["http"].Error("requires the protocol HTTP");
        if (node["grpc"].Only("allowedHeaders")["allowedHeaders"] is { Items.Count: > 0 } limited)
            throw limited.Error("is not supported; a gRPC check has all headers");

        var http = node["http"].Only("path", "allowedHeaders", "allowedResponseHeaders");
        var check = new RouteAuthorizer
        {
            Protocol = isGrpc ? "grpc" : "",
            PathPrefix = http["path"].Text ?? "",
            AllowedHeaders = [.. http["allowedHeaders"].Items.Select(name => name.Required)],
            AllowedResponseHeaders = [.. http["allowedResponseHeaders"].Items.Select(name => name.Required)],
            MaxBodyBytes = node["forwardBody"].Only("maxSize")["maxSize"].Number(0, RouteAuthorizer.BodyBytesLimit) ?? 0,
            Timeout = node["timeout"].Duration(),
        };
        var backend = RouteSpec.Reference.Parse(node["backendRef"].Only("group", "kind", "namespace", "name", "port"), ns);
        var filter = new RouteFilterSpec { ExternalAuth = (backend, check) };
        Validate(filter, node);
        return filter;
    }

    /// <summary>An empty list could mean no client or every client.</summary>
    private static List<string> ParseSources(SpecNode list) =>
        list.Items is [] ? throw list.Error("must not be empty") : [.. list.Items.Select(ParseSource)];

    private static string ParseSource(SpecNode source) =>
        AddressRanges.Check(source.Required) is { } reason ? throw source.Error(reason) : source.Required;

    /// <summary>Zero could mean no limit or the gateway's own.</summary>
    private static TimeSpan ParseIdleTimeout(SpecNode node) =>
        node.Duration() is { Ticks: > 0 } timeout && timeout <= MaxIdleTimeout ? timeout : throw node.Error("must be between 1ms and 24h");

    private static BasicAuthSpec ParseBasicAuth(SpecNode node)
    {
        var secret = node.Only("secretRef", "realm")["secretRef"].Only("name", "key");
        var (name, key) = (secret["name"].Required, secret["key"].IsSet ? secret["key"].Required : BasicAuthSpec.DefaultKey);
        if (!name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '.'))
            throw secret["name"].Error("must be the name of a Secret in the RouteFilter's namespace");
        if (!key.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_'))
            throw secret["key"].Error("must be a key of the Secret");
        return new BasicAuthSpec(name, key, node["realm"].Text ?? "");
    }

    private static RegexRewrite ParseRewrite(SpecNode node) =>
        new() { Pattern = node.Only("pattern", "substitution")["pattern"].Required, Substitution = node["substitution"].Required };

    /// <summary>Applies the rules of config entries, so that a mistake fails only the rules that have this filter.</summary>
    private static void Validate(RouteFilterSpec filter, SpecNode spec)
    {
        var rule = new AttachedRule
        {
            Route = new() { Destination = new() { RegexRewrite = filter.RegexRewrite } },
            Splits = [new() { Service = "backend", Weight = 100 }],
            Edge = filter.ToPolicy("authorizer", "users"),
        };
        var probe = new AttachedRoute
        {
            Name = "route",
            Parent = new() { Service = "gateway", Datacenter = "datacenter" },
            Listeners = ["listener"],
            Rules = [rule],
        };
        try
        {
            ConfigEntryReader.ReadNew(ConfigEntryWriter.ToBytes(probe));
        }
        catch (ConfigEntryException e)
        {
            var member = JsonNamingPolicy.CamelCase.ConvertName(e.Path.Split('.')[^1]);
            var field = e.Path.Contains(nameof(RegexRewrite), StringComparison.Ordinal) ? spec["regexRewrite"]
                : e.Path.Contains(nameof(EdgePolicy.BasicAuth), StringComparison.Ordinal) ? spec["basicAuth"]
                : spec;
            throw field.Error(e.Message.Replace(e.Path, member, StringComparison.Ordinal));
        }
    }
}
