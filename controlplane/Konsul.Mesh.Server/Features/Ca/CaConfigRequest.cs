using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Consul's CAConfig. Settings that <c>Config</c> omits revert to the server options, unless <see cref="Merge"/> is set.</summary>
internal sealed class CaConfigRequest : IHasFieldRules
{
    public static JsonTypeInfo<CaConfigRequest> Shape => CaRequestJson.Default.CaConfigRequest;

    public string Provider { get; init; } = "";

    public bool ForceWithoutCrossSigning { get; init; }

    /// <summary>Keep the stored settings that the request omits.</summary>
    public bool Merge { get; init; }

    [JsonPropertyName("Config")]
    public ProviderConfig Values { get; init; } = new();

    [JsonIgnore]
    public CaConfig Config => Values.Config;

    public string RootCert => Values.RootCert;

    public string PrivateKey => Values.PrivateKey;

    /// <summary>Decrypts <see cref="PrivateKey"/>. Never stored, logged or returned.</summary>
    public string PrivateKeyPassword => Values.PrivateKeyPassword.Text;

    /// <summary>Only the vault provider uses it.</summary>
    public TimeSpan? IntermediateCertTtl => Values.IntermediateCertTtl;

    [JsonIgnore]
    public VaultProviderConfig Vault => Values;

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["State", "CreateIndex", "ModifyIndex"] };

    /// <summary>The configuration to store in place of the current one.</summary>
    public CaConfig Replace(CaConfig? stored) => !Merge || stored is null ? Config : new CaConfig
    {
        LeafCertTtl = Config.LeafCertTtl ?? stored.LeafCertTtl,
        RootCertTtl = Config.RootCertTtl ?? stored.RootCertTtl,
        CsrMaxPerSecond = Config.CsrMaxPerSecond ?? stored.CsrMaxPerSecond,
        CsrMaxConcurrent = Config.CsrMaxConcurrent ?? stored.CsrMaxConcurrent,
        PrivateKeyType = Config.PrivateKeyType ?? stored.PrivateKeyType,
        PrivateKeyBits = Config.PrivateKeyBits ?? (Config.PrivateKeyType is null ? stored.PrivateKeyBits : null),
    };

    /// <summary>The fields of all providers.</summary>
    internal sealed class ProviderConfig : VaultProviderConfig, IHasFieldRules
    {
        [JsonIgnore]
        public CaConfig Config { get; private init; } = new();

        [JsonPropertyName("LeafCertTTL")]
        public TimeSpan LeafCertTtl { init => Config = Config with { LeafCertTtl = value }; }

        [JsonPropertyName("RootCertTTL")]
        public TimeSpan RootCertTtl { init => Config = Config with { RootCertTtl = value }; }

        [JsonPropertyName("CSRMaxPerSecond")]
        [JsonConverter(typeof(CountConverter))]
        public int CsrMaxPerSecond { init => Config = Config with { CsrMaxPerSecond = value }; }

        [JsonPropertyName("CSRMaxConcurrent")]
        [JsonConverter(typeof(CountConverter))]
        public int CsrMaxConcurrent { init => Config = Config with { CsrMaxConcurrent = value }; }

        public string PrivateKeyType { init => Config = Config with { PrivateKeyType = value }; }

        [JsonConverter(typeof(CountConverter))]
        public int PrivateKeyBits { init => Config = Config with { PrivateKeyBits = value }; }

        public string RootCert { get; init; } = "";

        public string PrivateKey { get; init; } = "";

        public SecretText PrivateKeyPassword { get; init; } = new("");

        [JsonPropertyName("IntermediateCertTTL")]
        public TimeSpan? IntermediateCertTtl { get; init; }

        FieldRules IHasFieldRules.FieldRules => new()
        {
            Ignored = ["RotationPeriod", "SkipValidate"],
            Unsupported = [new("DisableCrossSigning", "use ForceWithoutCrossSigning")],
            SnakeCase = [.. VaultSnakeCase, "intermediate_cert_ttl"],
        };
    }
}
