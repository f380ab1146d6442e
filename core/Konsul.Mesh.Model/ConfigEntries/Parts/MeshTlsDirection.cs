using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One direction's TLS; empty for the default.</summary>
public sealed record MeshTlsDirection
{
    /// <summary>TLS 1.3 satisfies every minimum.</summary>
    /// <field mark="inert" values="TLS_AUTO TLSv1_0 TLSv1_1 TLSv1_2 TLSv1_3"/>
    [JsonPropertyName("TLSMinVersion")]
    public string TlsMinVersion { get; init => field = value ?? ""; } = "";

    /// <summary>A version below 1.3 is rejected.</summary>
    /// <field mark="inert" values="TLS_AUTO TLSv1_3"/>
    [JsonPropertyName("TLSMaxVersion")]
    public string TlsMaxVersion { get; init => field = value ?? ""; } = "";

    /// <summary>It applies only to versions before TLS 1.3.</summary>
    /// <field mark="inert"/>
    public ImmutableArray<string> CipherSuites { get; init => field = value.IsDefault ? [] : value; } = [];
}
