using System.Net;
using Konsul.Mesh.Api.ConsulAgent;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.ConsulAgent;

/// <summary>Translates the ACL, CA and TLS settings of Consul's agent to options of konsul-server.</summary>
internal sealed class SecurityTranslator(AgentConfig config, Action<string, string?> set, Action<string, bool> enable)
{
    /// <returns>Whether ACLs deny requests without a token.</returns>
    public bool Acl()
    {
        var (enabled, policy) = (config.Flag("acl.enabled"), config.Text("acl.default_policy") ?? "allow");
        var token = config.NonEmpty("acl.tokens.initial_management");
        if (policy is not ("allow" or "deny"))
            throw config.Error("acl.default_policy", "acl.default_policy must be allow or deny");
        if (enabled is null && policy == "deny")
        {
            throw config.Error("acl.default_policy", "acl.default_policy (or acl_default_policy) is deny, but ACLs are off and the server "
                + "would be open; set acl { enabled = true }, or enabled = false if that is intended");
        }

        var isOn = enabled ?? false;
        if (!isOn)
            config.Ignore("acl.default_policy", "acl.tokens.initial_management");
        enable("acl-enabled", isOn);
        set("acl-default-policy", isOn ? policy : null);
        set("initial-management-token", isOn ? token : null);
        enable("acl-key-list-policy", config.Flag("acl.enable_key_list_policy") ?? false);
        set("default-token", config.NonEmpty("acl.tokens.default"));
        set("dns-token", config.NonEmpty("acl.tokens.dns"));
        set("default-intention-policy", config.NonEmpty("default_intention_policy") ?? (isOn ? policy : "allow"));
        enable(Exposure.InsecureOption, config.Flag("insecure_no_acl") ?? false);
        set("join-token", config.Text("join_token"));
        return isOn && policy == "deny";
    }

    public void Ca()
    {
        var provider = config.NonEmpty("connect.ca_provider") ?? CaProviders.BuiltIn;
        if (provider == CaProviders.Vault)
            VaultTranslator.Translate(config, set, enable);
        else if (provider != CaProviders.BuiltIn)
            throw config.Unsupported("connect.ca_provider", "use vault, or run konsul-server with an intermediate in --ca-issuer-cert");
        set("leaf-ttl", config.NonEmpty("connect.ca_config.leaf_cert_ttl"));
        set("ca-root-ttl", config.NonEmpty("connect.ca_config.root_cert_ttl"));
        set("csr-max-per-second", config.Text("connect.ca_config.csr_max_per_second"));
        foreach (var name in config.List("auto_encrypt.dns_san").Concat(config.List("auto_encrypt.ip_san")))
            set("tls-san", name);
    }

    /// <summary>The operator's certificates apply to the HTTPS port. The gRPC and Raft ports always use the built-in CA.</summary>
    /// <param name="https">Whether <c>ports.https</c> is on.</param>
    /// <returns>Whether the HTTPS port requires client certificates.</returns>
    public bool Tls(bool https)
    {
        var (grpcVerify, grpcVersion) = (Inherited("grpc", "verify_incoming"), Inherited("grpc", "tls_min_version"));
        if (config.Flag(grpcVerify) ?? false)
        {
            throw config.Unsupported(grpcVerify, "on the gRPC port, servers and proxies use certificates from the built-in CA, and "
                + "proxies first connect without one; enable ACLs and set tls.grpc.verify_incoming = false");
        }

        // One option covers both ports, so the stricter setting wins.
        var httpsVersion = Inherited("https", "tls_min_version");
        set("tls-min-version", RequiresTls13(httpsVersion) | RequiresTls13(grpcVersion) ? "TLSv1_3" : null);
        var (certificate, key) = (Inherited("https", "cert_file"), Inherited("https", "key_file"));
        var (caFile, caPath) = (Inherited("https", "ca_file"), Inherited("https", "ca_path"));
        var verifyKey = Inherited("https", "verify_incoming");
        if (!https)
        {
            config.Ignore(certificate, key, caFile, caPath, verifyKey);
            return false;
        }

        set("tls-cert-file", config.NonEmpty(certificate));
        set("tls-key-file", config.NonEmpty(key));
        if (config.Flag(verifyKey) is not true)
        {
            config.Ignore(caFile, caPath);
            return false;
        }

        var authorities = config.NonEmpty(caFile) ?? config.NonEmpty(caPath);
        set("tls-ca-file", authorities ?? throw config.Error(verifyKey, $"{verifyKey} requires ca_file or ca_path"));
        enable("tls-verify-incoming", true);
        return true;
    }

    /// <summary>Unlike Consul's, the gRPC port also serves the HTTP API, so it must not bypass the client certificates of HTTPS.</summary>
    public void RequireNoBypass(string grpcAddress)
    {
        var key = Inherited("https", "verify_incoming");
        if (!IPAddress.IsLoopback(IPAddress.Parse(grpcAddress)))
        {
            throw config.Error(key, $"{key} would not protect the API, which the gRPC port serves too; enable ACLs with "
                + "default_policy = \"deny\", or set addresses.grpc_tls = \"127.0.0.1\"");
        }
    }

    /// <summary>The key that decides a setting for one protocol: its own if set, otherwise the one in <c>tls.defaults</c>.</summary>
    private string Inherited(string protocol, string name)
    {
        var (own, common) = ($"tls.{protocol}.{name}", $"tls.defaults.{name}");
        config.Has(common);
        return config.Has(own) ? own : common;
    }

    private bool RequiresTls13(string path) => config.NonEmpty(path) switch
    {
        null or "TLS_AUTO" or "TLSv1_0" or "TLSv1_1" or "TLSv1_2" or "tls10" or "tls11" or "tls12" => false,
        "TLSv1_3" or "tls13" => true,
        _ => throw config.Error(path, $"{path} must be TLSv1_2 or TLSv1_3"),
    };
}
