using System.Net;
using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Setting = System.Collections.Generic.KeyValuePair<string, System.Text.Json.JsonElement>;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// Validates new writes of the <c>Config</c> maps of proxies, upstreams and proxy-defaults. Each key that Consul defines is honored,
/// rejected or listed as harmless. Other keys are opaque data for third-party proxies, as in Consul, unless they look like a typo.
/// </summary>
public static class ProxyConfigRules
{
    private const string NoEnvoy = "the proxies are not Envoy";

    private static readonly Dictionary<string, Action<string, JsonElement>> ProxyKeys = new(StringComparer.Ordinal)
    {
        ["protocol"] = CheckedByParser,
        ["bind_address"] = Address,

        // Nomad sends -1 for a port that is not mapped.
        ["bind_port"] = Integer(-1, ushort.MaxValue),
        ["max_inbound_connections"] = Integer(0, int.MaxValue),
        ["local_connect_timeout_ms"] = Integer(0, int.MaxValue),
        ["local_request_timeout_ms"] = Integer(0, int.MaxValue),
        ["local_idle_timeout_ms"] = Rejected("use konsul-proxy --request-idle-timeout"),
        ["max_request_headers_kb"] = Rejected("use konsul-proxy --max-head-bytes"),
        ["envoy_public_listener_json"] = Rejected(NoEnvoy),
        ["envoy_local_cluster_json"] = Rejected(NoEnvoy),
        ["envoy_bootstrap_json_tpl"] = Rejected(NoEnvoy),
        ["envoy_extra_static_listeners_json"] = Rejected(NoEnvoy),
    };

    private static readonly string[] HarmlessProxyKeys =
    [
        // Envoy's telemetry.
        "envoy_statsd_url", "envoy_dogstatsd_url", "envoy_stats_tags", "envoy_stats_bind_addr", "envoy_stats_flush_interval",
        "envoy_stats_config_json", "envoy_extra_stats_sinks_json", "envoy_prometheus_bind_addr", "envoy_ready_bind_addr",
        "envoy_telemetry_collector_bind_socket_dir", "envoy_hcp_metrics_bind_socket_dir", "envoy_tracing_json",
        "envoy_listener_tracing_json", "envoy_extra_static_clusters_json",

        // Envoy's tuning.
        "balance_inbound_connections", "xds_fetch_timeout_ms",

        // Envoy gateways; konsul-proxy registers its own.
        "connect_timeout_ms", "envoy_dns_discovery_type", "envoy_gateway_bind_addresses", "envoy_gateway_bind_tagged_addresses",
        "envoy_gateway_no_default_bind", "envoy_mesh_gateway_bind_addresses", "envoy_mesh_gateway_bind_tagged_addresses",
        "envoy_mesh_gateway_no_default_bind", "envoy_gateway_remote_tcp_enable_keepalive", "envoy_gateway_remote_tcp_keepalive_time",
        "envoy_gateway_remote_tcp_keepalive_interval", "envoy_gateway_remote_tcp_keepalive_probes",

        // Read only by Consul's built-in proxy.
        "handshake_timeout_ms", "local_service_address", "tcp_check_address", "disable_tcp_check",
    ];

    private static readonly Dictionary<string, Action<string, JsonElement>> UpstreamKeys = new(StringComparer.Ordinal)
    {
        ["protocol"] = CheckedByParser,
        ["connect_timeout_ms"] = CheckedByParser,
        ["limits"] = (at, value) => ProxyConfigValues.Read(value, ConfigEntryJson.Default.ConnectionLimits, at),
        ["passive_health_check"] = (at, value) =>
            DefaultsRules.HealthCheck(at, ProxyConfigValues.Read(value, ConfigEntryJson.Default.PassiveHealthCheck, at)),
        ["mesh_gateway"] = Rejected("use the upstream's MeshGateway field"),
        ["envoy_listener_json"] = Rejected(NoEnvoy),
        ["envoy_cluster_json"] = Rejected(NoEnvoy),
    };

    private static readonly string[] HarmlessUpstreamKeys = ["balance_outbound_connections"];

    /// <exception cref="ConfigEntryException">Names the first invalid or unsupported key.</exception>
    public static void Check(ProxyRegistration proxy)
    {
        Check("Proxy.Config", ProxyConfigValues.Of(proxy), ProxyKeys, HarmlessProxyKeys);
        foreach (var (i, map) in ProxyConfigValues.UpstreamMaps(proxy).Index())
        {
            Check($"Proxy.Upstreams[{i}].Config", ProxyConfigValues.Members(map), UpstreamKeys, HarmlessUpstreamKeys);
        }

        if (ProxyConfigValues.Kept(proxy, "MeshGateway") is { ValueKind: JsonValueKind.Object } gateway)
        {
            var mode = ProxyConfigValues.Read(gateway, ConfigEntryJson.Default.MeshGatewayConfig, "Proxy.MeshGateway").Mode;
            Rule.OneOf("Proxy.MeshGateway.Mode", mode, "none", "local", "remote");
        }

        var logs = ProxyConfigValues.TryRead(ProxyConfigValues.Kept(proxy, "AccessLogs"), ConfigEntryJson.Default.AccessLogsConfig);
        SupportedSettings.Reject(logs is { Enabled: true }, "Proxy.AccessLogs", "set AccessLogs in proxy-defaults");
    }

    internal static bool IsIgnored(string key) => HarmlessProxyKeys.Contains(key);

    internal static void CheckDefaults(IReadOnlyDictionary<string, JsonElement> config)
    {
        foreach (var key in (string[])["bind_address", "bind_port"])
        {
            SupportedSettings.Reject(config.ContainsKey(key), $"Config.{key}", "set it in each proxy's registration");
        }

        Check("Config", config, ProxyKeys, HarmlessProxyKeys);
    }

    private static void Check(string at, IEnumerable<Setting> map, Dictionary<string, Action<string, JsonElement>> keys, string[] harmless)
    {
        foreach (var (key, value) in map.Where(s => !harmless.Contains(s.Key) && s.Value.ToString().Length > 0))
        {
            var field = $"{at}.{DisplayText.Of(key)}";
            if (keys.TryGetValue(key, out var check))
            {
                check(field, value);
            }
            else if (keys.Keys.FirstOrDefault(known => IsTypo(key.ToLowerInvariant(), known, edits: known.Length > 8 ? 2 : 1)) is { } meant)
            {
                throw new ConfigEntryException(field, $"{field} is not a known key; did you mean {meant}?");
            }
            else
            {
                SupportedSettings.Reject(key.StartsWith("envoy_", StringComparison.Ordinal), field, NoEnvoy);
            }
        }
    }

    /// <summary>Whether at most <paramref name="edits"/> insertions, deletions or substitutions make the two equal.</summary>
    private static bool IsTypo(ReadOnlySpan<char> given, ReadOnlySpan<char> known, int edits)
    {
        var common = given.CommonPrefixLength(known);
        given = given[common..];
        known = known[common..];
        return given.IsEmpty || known.IsEmpty
            ? given.Length + known.Length <= edits
            : edits > 0 && (IsTypo(given[1..], known, edits - 1) || IsTypo(given, known[1..], edits - 1)
                || IsTypo(given[1..], known[1..], edits - 1));
    }

    private static void CheckedByParser(string at, JsonElement value)
    {
        // The registration parser and DefaultsRules validate these keys as they read them.
    }

    private static void Address(string at, JsonElement value) => Rule.Require(
        value.ValueKind == JsonValueKind.String && (IPAddress.TryParse(value.GetString(), out _) || value.ValueEquals("localhost")), at,
        $"{at} must be an IP address");

    private static Action<string, JsonElement> Integer(int min, int max) => (at, value) =>
        Rule.Require(ProxyConfigValues.Integer(value) is { } n && n >= min && n <= max, at, $"{at} must be an integer from 0 to {max}");

    private static Action<string, JsonElement> Rejected(string advice) => (at, _) => SupportedSettings.Reject(true, at, advice);
}
