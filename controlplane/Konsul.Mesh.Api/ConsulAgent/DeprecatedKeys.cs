using System.Text.Json.Nodes;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>Moves Consul's deprecated keys to their successors. As in Consul, this happens per file, before the files are merged.</summary>
internal static class DeprecatedKeys
{
    private static readonly (string Old, string New)[] Renamed =
    [
        ("acl.tokens.master", "acl.tokens.initial_management"),
        ("acl_master_token", "acl.tokens.initial_management"),
        ("acl_token", "acl.tokens.default"),
        ("acl_datacenter", "primary_datacenter"),
        ("acl_default_policy", "acl.default_policy"),
        ("acl_enable_key_list_policy", "acl.enable_key_list_policy"),
        ("ca_file", "tls.defaults.ca_file"),
        ("ca_path", "tls.defaults.ca_path"),
        ("cert_file", "tls.defaults.cert_file"),
        ("key_file", "tls.defaults.key_file"),
        ("tls_cipher_suites", "tls.defaults.tls_cipher_suites"),
        ("tls_min_version", "tls.defaults.tls_min_version"),
        ("verify_incoming", "tls.defaults.verify_incoming"),
        ("verify_incoming_https", "tls.https.verify_incoming"),
        ("verify_incoming_rpc", "tls.internal_rpc.verify_incoming"),
        ("verify_outgoing", "tls.defaults.verify_outgoing"),
        ("verify_server_hostname", "tls.internal_rpc.verify_server_hostname"),
    ];

    public static IEnumerable<string> Names => Renamed.Select(r => r.Old);

    public static void Rename(JsonObject config)
    {
        // Naming an ACL datacenter was how ACLs were turned on.
        if (config["acl_datacenter"]?.ToString().Length > 0 && Parent(config, "acl.enabled", create: true) is { } acl)
            acl["enabled"] = true;

        // The old key never applied to the gRPC port.
        if (config.ContainsKey("verify_incoming"))
            Parent(config, "tls.grpc.verify_incoming", create: true)?.TryAdd("verify_incoming", false);
        foreach (var (old, current) in Renamed)
        {
            if (Parent(config, old, create: false) is { } from && from[Leaf(old)] is { } value
                && Parent(config, current, create: true) is { } to)
            {
                from.Remove(Leaf(old));
                to.TryAdd(Leaf(current), value);
            }
        }
    }

    private static string Leaf(string path) => path[(path.LastIndexOf('.') + 1)..];

    private static JsonObject? Parent(JsonObject config, string path, bool create) => path.Split('.').SkipLast(1).Aggregate(
        (JsonObject?)config, (at, name) => (at is not null && create ? at[name] ??= new JsonObject() : at?[name]) as JsonObject);
}
