using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The fields of Consul's vault provider in the <c>Config</c> of a CA configuration.</summary>
internal sealed class VaultProviderConfig
{
    private static readonly JsonShape<VaultAuthMethod> AuthShape = new JsonShape<VaultAuthMethod>(() => new VaultAuthMethod())
        .Add("Type", static (ref r, d, p) => d.Type = JsonValues.String(ref r, p))
        .Add("MountPath", static (ref r, d, p) => d.MountPath = JsonValues.String(ref r, p), "mount_path")
        .Add("Params", static (ref r, d, p) => d.Params = JsonValues.Map(ref r, p, CaConfigRequest.Secret));

    /// <summary>Each applies one field of the request.</summary>
    private readonly List<Action<VaultSettings>> _changes = [];

    private bool _hasCredential;

    public bool IsEmpty => _changes.Count == 0;

    /// <summary>Whether the request names a mount for the intermediate, whose key stays on the servers instead.</summary>
    public bool HasIntermediateMount { get; private set; }

    /// <summary>Adds the fields to the shape of <c>Config</c>.</summary>
    public static JsonShape<CaConfigRequest> AddTo(JsonShape<CaConfigRequest> shape)
    {
        AddText("Address", "address", static (settings, text) => settings.Address = text);
        AddText("RootPKIPath", "root_pki_path", static (settings, text) => settings.PkiPath = text);
        AddText("RootPKINamespace", "root_pki_namespace", static (settings, text) => settings.PkiNamespace = text);
        AddText("Namespace", "namespace", static (settings, text) => settings.Namespace = text);
        AddText("CAFile", "ca_file", static (settings, text) => settings.CaPath = text);
        AddText("CAPath", "ca_path", static (settings, text) => settings.CaPath = text);
        AddText("CertFile", "cert_file", static (settings, text) => settings.CertFile = text);
        AddText("KeyFile", "key_file", static (settings, text) => settings.KeyFile = text);
        AddText("TLSServerName", "tls_server_name", static (settings, text) => settings.TlsServerName = text);
        return shape
            .Add("TLSSkipVerify", static (ref r, d, p) => d.Vault.SkipVerify(JsonValues.Bool(ref r, p)), "tls_skip_verify")
            .Add("Token", static (ref r, d, p) => d.Vault.UseCredential(CaConfigRequest.Secret(ref r, p), null))
            .Add("AuthMethod", static (ref r, d, p) => d.Vault.UseCredential("", AuthShape.Read(ref r, p)), "auth_method")
            .Add("IntermediatePKIPath", NoteIntermediateMount, "intermediate_pki_path")
            .Add("IntermediatePKINamespace", NoteIntermediateMount, "intermediate_pki_namespace");

        void AddText(string name, string alias, Action<VaultSettings, string> set)
        {
            string[] aliases = alias.Equals(name, StringComparison.OrdinalIgnoreCase) ? [] : [alias];
            shape.Add(name, (ref r, d, p) =>
            {
                if (JsonValues.String(ref r, p) is { Length: > 0 } text)
                    d.Vault._changes.Add(settings => set(settings, text));
            }, aliases);
        }
    }

    public static void Write(Utf8JsonWriter writer, VaultSettings settings)
    {
        writer.WriteString("Address", settings.Address);
        writer.WriteString("RootPKIPath", settings.PkiPath);
        writer.WriteDuration("IntermediateCertTTL", settings.IntermediateTtl);
        writer.WriteString("Namespace", settings.Namespace);
        writer.WriteString("RootPKINamespace", settings.PkiNamespace);
        writer.WriteString("CAFile", settings.CaPath);
        writer.WriteString("CertFile", settings.CertFile);
        writer.WriteString("KeyFile", settings.KeyFile);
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

    private static void NoteIntermediateMount(ref Utf8JsonReader reader, CaConfigRequest request, string path) =>
        request.Vault.HasIntermediateMount |= JsonValues.String(ref reader, path).Length > 0;

    private void SkipVerify(bool skips) => _changes.Add(settings => settings.TlsSkipVerify = skips);

    private void UseCredential(string token, VaultAuthMethod? method)
    {
        if (token.Length == 0 && method is null)
            return;
        _hasCredential = true;
        _changes.Add(method is null ? settings => settings.Token = token : settings => settings.AuthMethod = method);
    }
}
