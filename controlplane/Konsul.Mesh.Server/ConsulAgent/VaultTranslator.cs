using System.Text.Json.Nodes;
using Konsul.Mesh.Api.ConsulAgent;

namespace Konsul.Mesh.Server.ConsulAgent;

/// <summary>Translates the <c>ca_config</c> of Consul's vault provider to the <c>--ca-vault-*</c> options.</summary>
internal static class VaultTranslator
{
    private const string Prefix = "connect.ca_config.";

    private static readonly (string Key, string Option)[] TextKeys =
    [
        ("address", "ca-vault-addr"),
        ("token", "ca-vault-token"),
        ("root_pki_path", "ca-vault-pki-path"),
        ("root_pki_namespace", "ca-vault-pki-namespace"),
        ("namespace", "ca-vault-namespace"),
        ("intermediate_cert_ttl", "ca-vault-ttl"),
        ("cert_file", "ca-vault-cert"),
        ("key_file", "ca-vault-key"),
        ("tls_server_name", "ca-vault-tls-server-name"),
        ("auth_method.type", "ca-vault-auth-method"),
        ("auth_method.mount_path", "ca-vault-auth-mount"),
    ];

    public static void Translate(AgentConfig config, Action<string, string?> set, Action<string, bool> enable)
    {
        if (config.NonEmpty(Prefix + "address") is null)
            throw config.Error("connect.ca_provider", $"the vault provider requires {Prefix}address");
        foreach (var (key, option) in TextKeys)
            set(option, config.NonEmpty(Prefix + key));

        var caFile = config.NonEmpty(Prefix + "ca_file");
        var caPath = config.NonEmpty(Prefix + "ca_path");
        set("ca-vault-ca-cert", caFile ?? caPath);
        if (caFile is not null && caPath is not null)
            config.Ignore(Prefix + "ca_path");
        enable("ca-vault-tls-skip-verify", config.Flag(Prefix + "tls_skip_verify") ?? false);

        var parameters = new JsonObject();
        foreach (var (name, value) in config.Map(Prefix + "auth_method.params"))
            parameters[name] = value;
        set("ca-vault-auth-params", parameters.Count > 0 ? parameters.ToJsonString() : null);

        // The servers keep the intermediate's key and sign the leaves.
        config.Ignore(Prefix + "intermediate_pki_path", Prefix + "intermediate_pki_namespace");
    }
}
