using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>One Kubernetes probe handler of --app-probes.</summary>
/// <param name="Kind">The handler's field name in a Kubernetes probe.</param>
/// <param name="Target">Host and port, and for <see cref="Http"/> the scheme, path and query.</param>
/// <param name="Timeout">For the whole probe.</param>
internal sealed record ProbeOptions(string Kind, Uri Target, TimeSpan Timeout)
{
    public const string Http = "httpGet";
    public const string Tcp = "tcpSocket";
    public const string Grpc = "grpc";

    private const int MaxTimeoutSeconds = 24 * 3600;

    public ImmutableArray<(string Name, string Value)> Headers { get; private init; } = [];

    /// <summary>A Unix socket to connect to, whatever the target's host and port.</summary>
    public string? SocketPath { get; init; }

    /// <summary>The service name in a gRPC health check.</summary>
    public string Service { get; private init; } = "";

    /// <exception cref="StartupException">Usage (64).</exception>
    public static ImmutableDictionary<string, ProbeOptions> Read(OptionValues values)
    {
        var (json, host) = (values.TextOrNull("app-probes"), values.Text("app-probe-host"));
        if (json is null)
        {
            return values.IsSet("app-probe-host")
                ? throw values.Invalid("app-probe-host", $"requires {values.Spelling["app-probes"]}")
                : [];
        }

        if (!values.IsSet("health-addr"))
            throw values.Invalid("app-probes", $"requires {values.Spelling["health-addr"]}");
        var where = "";
        try
        {
            var probes = JsonNode.Parse(json) as JsonObject ?? throw new FormatException("expected a JSON object");
            return probes.ToImmutableDictionary(probe => probe.Key, probe =>
            {
                where = $"probe \"{probe.Key}\": ";
                return Read(probe.Value, host);
            });
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or ArgumentException)
        {
            throw values.Invalid("app-probes", $"is invalid: {where}{e.Message}");
        }
    }

    private static ProbeOptions Read(JsonNode? probe, string defaultHost)
    {
        if (((string[])[Http, Tcp, Grpc]).Where(name => probe?[name] is not null).ToList() is not [var kind])
            throw new FormatException($"expected exactly one of {Http}, {Tcp} and {Grpc}");
        var handler = probe![kind]!;
        if (handler["port"] is not JsonValue number || !number.TryGetValue<ushort>(out var port) || port == 0)
            throw new FormatException("port must be a number between 1 and 65535");
        var scheme = Text(handler["scheme"], "HTTP").ToLowerInvariant();
        if (scheme is not ("http" or "https"))
            throw new FormatException("scheme must be HTTP or HTTPS");
        var path = Text(handler["path"], "/");
        var target = new Uri($"{scheme}://{new HostPort(Text(handler["host"], defaultHost), port)}{(path[0] == '/' ? "" : "/")}{path}");
        return new ProbeOptions(kind, target, TimeSpan.FromSeconds(Math.Clamp((long?)probe["timeoutSeconds"] ?? 1, 1, MaxTimeoutSeconds)))
        {
            Headers = [.. handler["httpHeaders"]?.AsArray().Select(header => (Text(header?["name"]), Text(header?["value"]))) ?? []],
            Service = Text(handler["service"]),
        };
    }

    private static string Text(JsonNode? node, string fallback = "") => (string?)node is { Length: > 0 } text ? text : fallback;
}
