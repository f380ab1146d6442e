using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Consul's CAConfig. Settings that <c>Config</c> omits revert to the server options, unless <see cref="Merge"/> is set.</summary>
internal sealed class CaConfigRequest
{
    public string Provider { get; private set; } = "";

    public bool ForceWithoutCrossSigning { get; private set; }

    /// <summary>Keep the stored settings that the request omits.</summary>
    public bool Merge { get; private set; }

    public CaConfig Config { get; private set; } = new();

    public string RootCert { get; private set; } = "";

    public string PrivateKey { get; private set; } = "";

    /// <summary>Decrypts <see cref="PrivateKey"/>. Never stored, logged or returned.</summary>
    public string PrivateKeyPassword { get; private set; } = "";

    /// <summary>Only the vault provider uses it.</summary>
    public TimeSpan? IntermediateCertTtl { get; private set; }

    public VaultProviderConfig Vault { get; private set; } = new();

    private static JsonShape<CaConfigRequest> Values { get; } = VaultProviderConfig.AddTo(new(() => new CaConfigRequest()))
        .Add("LeafCertTTL", static (ref r, d, p) => d.Config = d.Config with { LeafCertTtl = JsonValues.Duration(ref r, p) })
        .Add("RootCertTTL", static (ref r, d, p) => d.Config = d.Config with { RootCertTtl = JsonValues.Duration(ref r, p) })
        .Add("CSRMaxPerSecond", static (ref r, d, p) => d.Config = d.Config with { CsrMaxPerSecond = JsonValues.Count(ref r, p) })
        .Add("CSRMaxConcurrent", static (ref r, d, p) => d.Config = d.Config with { CsrMaxConcurrent = JsonValues.Count(ref r, p) })
        .Add("PrivateKeyType", static (ref r, d, p) => d.Config = d.Config with { PrivateKeyType = JsonValues.String(ref r, p) })
        .Add("PrivateKeyBits", static (ref r, d, p) => d.Config = d.Config with { PrivateKeyBits = JsonValues.Count(ref r, p) })
        .Add("RootCert", static (ref r, d, p) => d.RootCert = JsonValues.String(ref r, p))
        .Add("PrivateKey", static (ref r, d, p) => d.PrivateKey = JsonValues.String(ref r, p))
        .Add("PrivateKeyPassword", static (ref r, d, p) => d.PrivateKeyPassword = Secret(ref r, p))
        .Add("IntermediateCertTTL", static (ref r, d, p) => d.IntermediateCertTtl = JsonValues.Duration(ref r, p), "intermediate_cert_ttl")
        .Ignore("RotationPeriod", "SkipValidate");

    public static JsonShape<CaConfigRequest> Shape { get; } = new JsonShape<CaConfigRequest>(() => new CaConfigRequest())
        .Add("Provider", static (ref r, d, p) => d.Provider = JsonValues.String(ref r, p))
        .Add("ForceWithoutCrossSigning", static (ref r, d, p) => d.ForceWithoutCrossSigning = JsonValues.Bool(ref r, p))
        .Add("Merge", static (ref r, d, p) => d.Merge = JsonValues.Bool(ref r, p))
        .Add("Config", static (ref r, d, p) => d.Take(Values.Read(ref r, p)))
        .Ignore("State", "CreateIndex", "ModifyIndex");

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

    /// <summary>Unlike <see cref="JsonValues.String"/>, does not quote a value of the wrong type.</summary>
    public static string Secret(ref Utf8JsonReader reader, string path) =>
        reader.TokenType == JsonTokenType.String ? reader.GetString()! : throw new DecodeException($"field \"{path}\" must be a string");

    private void Take(CaConfigRequest values)
    {
        Config = values.Config;
        RootCert = values.RootCert;
        PrivateKey = values.PrivateKey;
        PrivateKeyPassword = values.PrivateKeyPassword;
        IntermediateCertTtl = values.IntermediateCertTtl;
        Vault = values.Vault;
    }
}
