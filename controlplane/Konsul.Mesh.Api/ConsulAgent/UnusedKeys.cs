using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>Checks the keys that no translator has read: each is listed here as harmless, or the server does not start.</summary>
public static class UnusedKeys
{
    private const string Enterprise = "it is a Consul Enterprise feature";
    private const string ApiLimits = "the server has limits of its own for its API";
    private const string KeyExchange = "the system's TLS library chooses the key exchange";
    private const string VirtualIps = "the range of virtual IPs is fixed";
    private const string ImportCa = "import your CA with konsulctl ca import";
    private const string Gossip = "there is no gossip; restrict who can join with -join-token";
    private const string SocketOwner = "the socket belongs to the server's user and group; use unix_sockets.mode";
    private const string SidecarPorts = "sidecars get ports from 21000 to 21255 unless their registration sets one";

    /// <summary>Ignoring these grants no access. A whole block is listed only if that holds for all of its keys.</summary>
    private static readonly HashSet<string> Harmless =
    [
        // Servers resolve tokens from their own state and need none for themselves.
        .. Keys("acl.", "disabled_ttl down_policy enable_token_persistence enable_token_replication policy_ttl role_ttl token_ttl"),
        .. Keys("acl.tokens.", "agent agent_master agent_recovery config_file_service_registration replication"),
        .. Keys("acl_", "agent_master_token agent_token disabled_ttl down_policy enforce_version_8 replication_token ttl"),
        "enable_acl_replication",

        // There is no gossip.
        .. Keys("", """
            advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
            advertise_reconnect_timeout ae_interval disable_coordinates disable_keyring_file disable_remote_exec encrypt
            encrypt_verify_incoming encrypt_verify_outgoing gossip_lan gossip_wan leave_on_terminate primary_gateways_interval protocol
            reconnect_timeout reconnect_timeout_wan rejoin_after_leave retry_interval retry_interval_wan retry_max retry_max_wan rpc
            segment_limit segment_name_limit serf_lan serf_lan_bind serf_wan serf_wan_bind server_rejoin_age_max skip_leave_on_interrupt
            sync_coordinate_interval_min sync_coordinate_rate_target use_streaming_backend
            """),
        .. Keys("auto_encrypt.", "allow_tls tls"),
        .. Keys("limits.", "rpc_client_timeout rpc_handshake_timeout rpc_max_burst rpc_max_conns_per_client rpc_rate"),

        // Servers always authenticate each other with certificates from the built-in CA, over TLS 1.3.
        .. Keys("tls.internal_rpc.", "ca_file ca_path cert_file key_file tls_min_version"),
        .. Keys("tls.internal_rpc.verify_", "incoming outgoing server_hostname"),
        .. Keys("tls.grpc.", "ca_file ca_path cert_file key_file use_auto_cert"),
        .. Keys("", "server_name tls.defaults.verify_outgoing tls.defaults.verify_server_hostname tls.https.verify_outgoing"),
        "tls_prefer_server_cipher_suites",

        // Tuning.
        .. Keys("", """
            auto_reload_config cache check_deregister_interval_min check_output_max_size check_reap_interval check_update_interval
            default_query_time disable_http_unprintable_char_filter discard_check_output discovery_max_stale max_query_time performance
            raft_boltdb raft_logstore raft_prevote_disabled raft_protocol raft_snapshot_interval raft_snapshot_threshold raft_trailing_logs
            session_ttl_min xds limits.https_handshake_timeout http_config.max_header_bytes http_config.use_cache
            disable_kv_key_validation federation_state_anti_entropy_sync_interval limits.rpc_max_header_bytes
            """),
        .. Keys("http_config.", "idle_timeout read_header_timeout read_timeout write_timeout"),
        .. Keys("dns_config.", "allow_stale cache_max_age disable_compression max_stale prefer_namespace use_cache"),
        .. Keys("autopilot.", "disable_upgrade_migration redundancy_zone_tag upgrade_version_tag"),
        .. Keys("connect.ca_config.", "cluster_id intermediate_cert_ttl rotation_period"),

        // Features that are always on or absent, logging and identification.
        .. Keys("ui_config.", """
            content_path dashboard_url_templates dir hcp_enabled metrics_provider metrics_provider_files metrics_provider_options_json
            metrics_proxy
            """),
        .. Keys("ports.", "expose_max_port expose_min_port proxy_max_port proxy_min_port"),
        .. Keys("", """
            build_date connect.enabled disable_anonymous_signature disable_host_node_id disable_update_check enable_central_service_config
            enable_debug enable_syslog experiments license_path locality log_rotate_bytes log_rotate_duration log_rotate_max_files node_id
            peering reporting revision snapshot_agent syslog_facility telemetry ui_content_path ui_dir version
            version_metadata version_prerelease
            """),
    ];

    /// <summary>Accepted only when empty, false or Consul's default, which is how this server behaves.</summary>
    private static readonly Dictionary<string, (string Default, string Advice)> Unsupported = new(StringComparer.Ordinal)
    {
        ["audit.enabled"] = ("", "run konsul-server with --audit-file"),
        ["audit.sink"] = ("", "run konsul-server with --audit-file"),
        ["auto_config.authorization"] = ("", "give agents a token with --token-file"),
        ["auto_config.enabled"] = ("", "give agents a token with --token-file"),
        ["cloud"] = ("", "the server does not link to HCP"),
        ["connect.ca_config.csr_max_concurrent"] = ("0", "set CSRMaxConcurrent with PUT /v1/connect/ca/configuration"),
        ["connect.ca_config.private_key"] = ("", ImportCa),
        ["connect.ca_config.private_key_bits"] = ("256", "use konsulctl ca rotate --key-bits"),
        ["connect.ca_config.private_key_type"] = ("ec", "use konsulctl ca rotate --key-type"),
        ["connect.ca_config.root_cert"] = ("", ImportCa),
        ["connect.virtual_ip_cidr_v4"] = ("", VirtualIps),
        ["connect.virtual_ip_cidr_v6"] = ("", VirtualIps),
        ["enable_agent_tls_for_checks"] = ("", "checks present no client certificate and trust the system's roots"),
        ["feature_gates"] = ("", "there are no features to switch"),
        ["limits.grpc_max_conns_per_client"] = ("", ApiLimits),
        ["limits.http_max_request_body_size"] = ("", ApiLimits),
        ["non_voting_server"] = ("", Enterprise),
        ["partition"] = ("default", Enterprise),
        ["ports.sidecar_max_port"] = ("21255", SidecarPorts),
        ["ports.sidecar_min_port"] = ("21000", SidecarPorts),
        ["read_replica"] = ("", Enterprise),
        ["segment"] = ("", Enterprise),
        ["segments"] = ("", Enterprise),
        ["serf_lan_allowed_cidrs"] = ("", Gossip),
        ["serf_wan_allowed_cidrs"] = ("", Gossip),
        ["tagged_addresses"] = ("", "set tagged_addresses on services instead"),
        ["tls.defaults.tls_cipher_suites"] = ("", "use tls_min_version"),
        ["tls.grpc.tls_cipher_suites"] = ("", "use tls_min_version"),
        ["tls.https.tls_cipher_suites"] = ("", "use tls_min_version"),
        ["tls.internal_rpc.tls_cipher_suites"] = ("", "servers always use TLS 1.3 with each other"),
        ["tls.defaults.tls_ecdh_curves"] = ("", KeyExchange),
        ["tls.grpc.tls_ecdh_curves"] = ("", KeyExchange),
        ["tls.https.tls_ecdh_curves"] = ("", KeyExchange),
        ["tls.internal_rpc.tls_ecdh_curves"] = ("", KeyExchange),
        ["token_dirs"] = ("", "give the server its tokens in its configuration"),
        ["translate_wan_addrs"] = ("", "addresses are the same in every datacenter; use mesh gateways"),
        ["unix_sockets.group"] = ("", SocketOwner),
        ["unix_sockets.user"] = ("", SocketOwner),
        ["watches"] = ("", "run konsulctl watch --type key --key KEY, or another type, as a separate process"),
    };

    /// <param name="config">Every key that has an effect was read from it.</param>
    /// <param name="harmless">More keys to ignore, separated by white space.</param>
    /// <returns>The keys that are ignored.</returns>
    /// <exception cref="StartupException">Usage (64), naming the first key that is unknown or unsupported.</exception>
    public static List<string> Check(AgentConfig config, string harmless = "")
    {
        HashSet<string> ignorable = [.. Harmless, .. Keys("", harmless)];
        List<string> known = [.. config.Used, .. ignorable, .. Unsupported.Keys, .. DeprecatedKeys.Names, "service", "check"];
        var ignored = new List<string>(config.Ignored);
        Walk(config.Root, "");
        return ignored;

        void Walk(JsonObject block, string prefix)
        {
            foreach (var (name, value) in block)
            {
                var path = prefix + DisplayText.Of(name);
                if (name.Contains('.', StringComparison.Ordinal))
                    throw config.Error(path, $"invalid config key {path}; write nested keys as blocks");
                if (config.Used.Contains(path))
                    continue;
                if (ignorable.Contains(path))
                    ignored.Add(path);
                else if (Unsupported.TryGetValue(path, out var rule))
                    RequireDefault(config, path, value, rule);
                else if (!known.Exists(key => key.StartsWith(path + ".", StringComparison.Ordinal)))
                    throw config.Error(path, $"invalid config key {path}{Suggest(prefix, name, known)}");
                else
                    Walk(value as JsonObject ?? throw config.Error(path, $"config key {path} must be an object"), path + ".");
            }
        }
    }

    private static void RequireDefault(AgentConfig config, string path, JsonNode? value, (string Default, string Advice) rule)
    {
        if (!IsOff(value) && value!.ToString() != rule.Default)
            throw config.Unsupported(path, rule.Advice);
    }

    private static bool IsOff(JsonNode? value) => value switch
    {
        JsonObject block => block.All(member => IsOff(member.Value)),
        JsonArray list => list.Count == 0,
        _ => value?.ToString() is null or "" or "false",
    };

    /// <summary>A key with this name in another block, or else a similar key in this one.</summary>
    private static string Suggest(string prefix, string name, List<string> known) =>
        known.Find(key => $".{key}".EndsWith($".{name}", StringComparison.Ordinal)) is { } misplaced ? $"; did you mean {misplaced}?"
        : Suggestion.For(
            name.ToLowerInvariant(),
            known.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).Select(key => key[prefix.Length..].Split('.')[0]));

    private static IEnumerable<string> Keys(string prefix, string names) =>
        names.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Select(name => prefix + name);
}
