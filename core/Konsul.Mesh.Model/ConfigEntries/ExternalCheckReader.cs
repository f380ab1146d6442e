using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Reads Consul's <c>builtin/ext-authz</c> extension. Invalid input yields a check with an error, not an exception.</summary>
public static class ExternalCheckReader
{
    private const int MaxChecks = 4;
    private const int MaxArgumentsLength = 32 * 1024;
    private const int MaxBodyBytes = 1024 * 1024;
    private const string NoMetadata = "the proxies have no Envoy metadata";
    private const string UpstreamHeaders = nameof(ExternalCheck.AllowedUpstreamHeaders);

    private static readonly ConditionalWeakTable<ConfigEntry, ExternalCheck[]> Known = [];

    /// <summary>The checks that an entry declares, in order.</summary>
    public static IReadOnlyList<ExternalCheck> Of(ConfigEntry? entry) => ExtensionsOf(entry).IsEmpty ? [] : Known.GetValue(entry!, ReadAll);

    /// <summary>Reads what a proxy receives, and compiles its patterns.</summary>
    /// <param name="service">The qualified name of the protected service.</param>
    public static ExternalCheck Compile(string arguments, string service, bool isMeshWide)
    {
        var check = Read(arguments, "Arguments", isMeshWide ? "" : service) with { IsMeshWide = isMeshWide };
        try
        {
            check.Lists.ToList().ForEach(list => list.Compile());
            return check;
        }
        catch (FormatException e)
        {
            return new() { Error = new("SafeRegex", e.Message) };
        }
    }

    /// <exception cref="ConfigEntryException">Names the first invalid argument.</exception>
    internal static void Validate(ConfigEntry entry)
    {
        Rule.Require(Of(entry).Count <= MaxChecks, "EnvoyExtensions", $"EnvoyExtensions has more than {MaxChecks} authorization checks");
        foreach (var check in Of(entry))
        {
            if (check.Error is { } error)
                throw new ConfigEntryException(error.Path, error.Message);
            foreach (var (path, pattern) in check.Patterns)
                Rule.Pattern(path, pattern);
        }
    }

    private static ImmutableArray<EnvoyExtension> ExtensionsOf(ConfigEntry? entry) =>
        (entry as ServiceDefaults)?.EnvoyExtensions ?? (entry as ProxyDefaults)?.EnvoyExtensions ?? [];

    private static ExternalCheck[] ReadAll(ConfigEntry entry) =>
    [
        .. from extension in ExtensionsOf(entry).Index()
           where extension.Item.Name == ExternalCheck.ExtensionName
           let path = $"EnvoyExtensions[{extension.Index}]"
           let check = Read(extension.Item, path, entry is ProxyDefaults ? "" : entry.Name)
           select check with { Path = path, IsMeshWide = entry is ProxyDefaults },
    ];

    private static ExternalCheck Read(EnvoyExtension extension, string path, string owner) => extension.Arguments.IsEmpty
        ? new() { Error = new(path, $"{path} is not supported: {ExternalCheck.ExtensionName} needs Arguments") }
        : Read(
            JsonSerializer.Serialize(extension.Arguments, ConfigEntryJson.Default.ImmutableSortedDictionaryStringJsonElement),
            $"{path}.Arguments", owner, extension.Required);

    /// <param name="owner">The name of the service-defaults entry; empty for proxy-defaults.</param>
    private static ExternalCheck Read(string json, string path, string owner, bool isRequired = false)
    {
        var check = new ExternalCheck();
        try
        {
            Rule.Require(json.Length <= MaxArgumentsLength, path, $"{path} is longer than {MaxArgumentsLength} characters");
            using var document = JsonDocument.Parse(json);
            var root = new ExtensionArguments(path, document.RootElement, []);
            var proxyType = root.Text("ProxyType");
            Rule.OneOf(root.PathOf("ProxyType"), proxyType, "connect-proxy", "ingress-gateway", "api-gateway");
            check = check with { IsForGateways = proxyType is "ingress-gateway" or "api-gateway" };
            root.Require(root.Text("ListenerType") is "" or "inbound", "ListenerType", "must be inbound: set the check on the destination");
            root.Ignore("InsertOptions", "checks run in the listed order, after intentions and rate limits");
            var config = root.Block("Config");
            root.Require(config is not null, "Config", "is required");
            var read = WithConfig(check, config, owner);
            config.Require(!(isRequired && read.FailureModeAllow), "FailureModeAllow", "cannot be set on a Required extension");
            root.RejectUnknown();
            return read with { Arguments = json, Warnings = [.. root.Warnings] };
        }
        catch (Exception e) when (e is ConfigEntryException or JsonException or InvalidOperationException)
        {
            return check with { Error = e as ConfigEntryException ?? new(path, $"{path} is not valid JSON") };
        }
    }

    private static ExternalCheck WithConfig(ExternalCheck check, ExtensionArguments config, string owner)
    {
        var (grpc, http, body) = (config.Block("GrpcService"), config.Block("HttpService"), config.Block("WithRequestBody"));
        config.Require(grpc is null != http is null, "", "needs exactly one of GrpcService and HttpService");
        config.Require(
            config.Flag("IncludePeerCertificate") != true, "IncludePeerCertificate", "is not supported: use the source's principal");
        config.Require(config.Text("TransportApiVersion").ToLowerInvariant() is "" or "v3" or "auto", "TransportApiVersion", "must be V3");
        config.Warn(config.Flag("ClearRouteCache") == false, "ClearRouteCache", "has no effect: gateways always route after the check");
        config.Ignore("BootstrapMetadataLabelsKey", NoMetadata);
        config.Ignore("MetadataContextNamespaces", NoMetadata);
        var status = config.Number("StatusOnError", 400, 599);
        check = check with
        {
            StatusOnError = status ?? check.StatusOnError,
            FailureModeAllow = config.Flag("FailureModeAllow") ?? false,
            StatPrefix = config.Text("StatPrefix"),
            MaxRequestBytes = body?.Number("MaxRequestBytes", 1, MaxBodyBytes) ?? 0,
            AllowPartialMessage = body?.Flag("AllowPartialMessage") ?? false,
            PackAsBytes = body?.Flag("PackAsBytes") ?? false,
        };
        config.Require(check.StatPrefix.Length <= 128, "StatPrefix", "is longer than 128 characters");
        body?.Require(check.MaxRequestBytes > 0, "MaxRequestBytes", "is required");
        body?.Warn(check.PackAsBytes && grpc is null, "PackAsBytes", "has no effect: it applies to GrpcService");
        return WithTarget(grpc is null ? WithHttp(check, http!) : WithGrpc(check, grpc), grpc ?? http!, owner);
    }

    private static ExternalCheck WithGrpc(ExternalCheck check, ExtensionArguments grpc)
    {
        var (authority, upstream) = (grpc.Text("Authority"), NamesOf(grpc, UpstreamHeaders));
        grpc.Require(authority.All(c => char.IsAsciiLetterOrDigit(c) || "-._:[]".Contains(c)), "Authority", "must be a host name");
        grpc.Require(upstream is not null || !check.FailureModeAllow, UpstreamHeaders, "is required with FailureModeAllow");
        grpc.Warn(
            upstream is null, UpstreamHeaders,
            "is not set, so a client can supply a header that the authorizer omits: list those that the app trusts, or write []");
        return check with
        {
            IsGrpc = true,
            Authority = authority,
            AllowedUpstreamHeaders = upstream,
            HeadersToAdd = HeadersOf(grpc, "InitialMetadata"),
        };
    }

    private static ExternalCheck WithHttp(ExternalCheck check, ExtensionArguments http)
    {
        const string ToAppend = nameof(check.AllowedUpstreamHeadersToAppend);
        var (request, response) = (http.Block("AuthorizationRequest"), http.Block("AuthorizationResponse"));
        var (prefix, appended) = (http.Text("PathPrefix"), NamesOf(response, ToAppend));
        http.Require(prefix is "" or ['/', ..] && prefix.All(c => c is > ' ' and <= '~' and not '#'), "PathPrefix", "must be a path");
        response?.Ignore("DynamicMetadataFromHeaders", NoMetadata);
        response?.Warn(appended is not null, ToAppend, $"keeps the client's values: use {UpstreamHeaders} for those that the app trusts");
        return check with
        {
            PathPrefix = prefix,
            HeadersToAdd = HeadersOf(request, "HeadersToAdd"),
            AllowedHeaders = NamesOf(request, "AllowedHeaders"),
            AllowedUpstreamHeaders = NamesOf(response, UpstreamHeaders),
            AllowedUpstreamHeadersToAppend = appended,
            AllowedClientHeaders = NamesOf(response, "AllowedClientHeaders"),
            AllowedClientHeadersOnSuccess = NamesOf(response, "AllowedClientHeadersOnSuccess"),
        };
    }

    private static ExternalCheck WithTarget(ExternalCheck check, ExtensionArguments parent, string owner)
    {
        var target = parent.Block("Target");
        parent.Require(target is not null, "Target", "is required");
        var (service, address, duration) = (target.Block("Service"), target.Text("URI"), target.Text("Timeout"));
        target.Require(service is null != (address.Length == 0), "", "needs exactly one of Service and URI");
        target.Require(
            GoDuration.TryParse(duration.Length > 0 ? duration : "1s", out var timeout) && timeout.TotalMilliseconds is >= 1 and <= 600_000,
            "Timeout", "must be a duration between 1ms and 10m");
        if (service is null)
        {
            // The call is in plaintext, and an entry's author must not be able to aim it at the proxy's network.
            Uri.TryCreate(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}", UriKind.Absolute, out var uri);
            target.Require(
                uri is { Scheme: "http" or "grpc", Host: "localhost" or "127.0.0.1" or "[::1]" }
                    and { Port: > 0, PathAndQuery: "/", UserInfo: "" },
                "URI", "must be localhost:PORT, 127.0.0.1:PORT or [::1]:PORT; use Service for other hosts");
            return check with { Timeout = timeout, Uri = uri };
        }

        var (name, ns) = (service.Text("Name"), service.Text("Namespace"));
        Rule.Service(service.PathOf("Name"), name);
        Rule.OptionalService(service.PathOf("Namespace"), ns);
        service.Require(service.Text("Partition") is "" or "default", "Partition", "must be empty or \"default\"");
        var qualified = QualifiedName.Of(ns.Length > 0 ? ns : QualifiedName.NamespaceOf(owner), name);
        service.Require(qualified != owner, "Name", "is the protected service, so each check would need another; use URI");
        return check with { Timeout = timeout, Service = qualified };
    }

    private static HeaderNameList? NamesOf(ExtensionArguments? parent, string name) =>
        parent?.Blocks(name) is { } matchers ? new(parent.PathOf(name), matchers) : null;

    private static ImmutableArray<(string, string)> HeadersOf(ExtensionArguments? parent, string name) =>
        [.. (parent?.Blocks(name) ?? []).Select(HeaderOf)];

    private static (string, string) HeaderOf(ExtensionArguments header)
    {
        var (key, value) = (header.Text("Key"), header.Text("Value"));
        Rule.HeaderName(header.PathOf("Key"), key);
        var isManaged = !HeaderModifiers.IsEditable(key) || key.ToLowerInvariant() is "content-type" or "expect";
        header.Require(!isManaged, "Key", "names a header that the proxy manages");
        header.Require(value.All(c => c is >= ' ' and <= '~'), "Value", "must be printable ASCII");
        header.Warn(
            value is ['%', _, .., '%'] || value.Contains(")%", StringComparison.Ordinal), "Value",
            "is sent as written: Envoy's format strings are not expanded");
        return (key, value);
    }
}
