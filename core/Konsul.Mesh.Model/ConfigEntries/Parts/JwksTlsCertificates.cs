using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The trusted CAs; set one of the two.</summary>
public sealed record JwksTlsCertificates
{
    /// <summary>Use <c>TrustedCA</c>.</summary>
    /// <field mark="rejected"/>
    public JwksCertificateProvider? CaCertificateProviderInstance { get; init; }

    /// <summary>Gives the CAs. Set exactly one of its fields.</summary>
    /// <field default="required"/>
    [JsonPropertyName("TrustedCA")]
    public JwksTrustedCa? TrustedCa { get; init; }
}
