using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The fields of Consul's vault provider in the <c>Config</c> of a CA configuration.</summary>
internal abstract class VaultProviderConfig
{
    protected static readonly ImmutableArray<string> VaultSnakeCase =
    [
        "root_pki_path", "root_pki_namespace", "ca_file", "ca_path", "cert_file", "key_file", "tls_server_name",
        "tls_skip_verify", "auth_method", "intermediate_pki_path", "intermediate_pki_namespace",
    ];

    /// <summary>Each applies one field of the request.</summary>
    private readonly List<Action<VaultSettings>> _changes = [];

    private bool _hasCredential;

    public bool IsEmpty => _changes.Count == 0;

    /// <summary>Whether the request names a mount for the intermediate, whose key stays on the servers instead.</summary>
    public bool HasIntermediateMount { get; private init; }

    public string Address { init => Change(value, settings => settings.Address = value); }

    [JsonPropertyName("RootPKIPath")]
    public string RootPkiPath { init => Change(value, settings => settings.PkiPath = value); }

    [JsonPropertyName("RootPKINamespace")]
    public string RootPkiNamespace { init => Change(value, settings => settings.PkiNamespace = value); }

    public string Namespace { init => Change(value, settings => settings.Namespace = value); }

    [JsonPropertyName("CAFile")]
    public string CaFile { init => Change(value, settings => settings.CaPath = value); }

    [JsonPropertyName("CAPath")]
    public string CaPath { init => Change(value, settings => settings.CaPath = value); }

    public string CertFile { init => Change(value, settings => settings.CertFile = value); }

    public string KeyFile { init => Change(value, settings => settings.KeyFile = value); }

    [JsonPropertyName("TLSServerName")]
    public string TlsServerName { init => Change(value, settings => settings.TlsServerName = value); }

    [JsonPropertyName("TLSSkipVerify")]
    public bool TlsSkipVerify { init => _changes.Add(settings => settings.TlsSkipVerify = value); }

    public SecretText Token { init => UseCredential(value.Text, null); }

    public AuthMethodBlock AuthMethod { init => UseCredential("", value.ToMethod()); }

    [JsonPropertyName("IntermediatePKIPath")]
    public string IntermediatePkiPath { init => HasIntermediateMount |= value.Length > 0; }

    [JsonPropertyName("IntermediatePKINamespace")]
    public string IntermediatePkiNamespace { init => HasIntermediateMount |= value.Length > 0; }

    public static void Write(Utf8JsonWriter writer, VaultSettings settings)
    {
        writer.WriteString(nameof(Address), settings.Address);
        writer.WriteString("RootPKIPath", settings.PkiPath);
        writer.WriteDuration("IntermediateCertTTL", settings.IntermediateTtl);
        writer.WriteString(nameof(Namespace), settings.Namespace);
        writer.WriteString("RootPKINamespace", settings.PkiNamespace);
        writer.WriteString("CAFile", settings.CaPath);
        writer.WriteString(nameof(CertFile), settings.CertFile);
        writer.WriteString(nameof(KeyFile), settings.KeyFile);
        writer.WriteString("TLSServerName", settings.TlsServerName);
        writer.WriteBoolean("TLSSkipVerify", settings.TlsSkipVerify);
    }

    /// <summary>
    /// The settings after this request. The API never returns a credential, so a request without one keeps the current one. It does so
    /// only for the same connection to Vault, or the caller could have the credential sent to a server of their own.
    /// </summary>
    /// <param name="merges">Keeps the other fields that the request omits.</param>
    public VaultSettings ApplyTo(VaultSettings? current, bool merges, TimeSpan? intermediateTtl)
    {
        var kept = merges && current is not null ? current : new VaultSettings();
        var next = kept with { Token = "", TokenFile = "", AuthMethod = null, IntermediateTtl = intermediateTtl ?? kept.IntermediateTtl };
        _changes.ForEach(change => change(next));
        return !_hasCredential && current is not null && Connection(next) == Connection(current)
            ? next with { Token = current.Token, TokenFile = current.TokenFile, AuthMethod = current.AuthMethod }
            : next;
    }

    /// <exception cref="ApiException">400.</exception>
    public static void Validate(VaultSettings settings)
    {
        if (settings.Validate() is { } error)
            throw ApiException.BadRequest($"Invalid configuration of the vault provider: {error}");

        // operator:write grants no access to the servers' files, which this would send to an address of the caller's choice.
        if (settings.ReadsCredentialFiles())
        {
            throw ApiException.BadRequest(
                "Credentials in files, such as a service account's token, can only be set in the servers' options");
        }
    }

    private static (string, string, string, bool) Connection(VaultSettings settings) =>
        (settings.Address, settings.CaPath, settings.TlsServerName, settings.TlsSkipVerify);

    /// <summary>An empty text changes nothing.</summary>
    private void Change(string text, Action<VaultSettings> change)
    {
        if (text.Length > 0)
            _changes.Add(change);
    }

    private void UseCredential(string token, VaultAuthMethod? method)
    {
        if (token.Length == 0 && method is null)
            return;
        _hasCredential = true;
        _changes.Add(method is null ? settings => settings.Token = token : settings => settings.AuthMethod = method);
    }

    internal sealed class AuthMethodBlock : IHasFieldRules
    {
        public string Type { get; init; } = "";

        public string MountPath { get; init; } = "";

        public Dictionary<string, SecretText> Params { get; init; } = [];

        FieldRules IHasFieldRules.FieldRules => new() { SnakeCase = ["mount_path"] };

        public VaultAuthMethod ToMethod() => new()
        {
            Type = Type,
            MountPath = MountPath,
            Params = Params.ToImmutableSortedDictionary(param => param.Key, param => param.Value.Text, StringComparer.Ordinal),
        };
    }
}
