using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>TLS from a gateway to an app that serves TLS itself. For an instance with a sidecar, it runs inside the mesh's mTLS.</summary>
public sealed record BackendTls
{
    /// <summary>Sets the server name (SNI). The app's certificate must have it, unless <c>SubjectAltNames</c> is set.</summary>
    /// <field default="required"/>
    public string Hostname { get; init => field = value ?? ""; } = "";

    /// <summary>Holds the root certificates to trust, in PEM.</summary>
    /// <field default="the gateway's system roots"/>
    [JsonPropertyName("CACertificates")]
    public string CaCertificates { get; init => field = value ?? ""; } = "";

    /// <summary>Lists host names and URIs, of which the app's certificate must have one.</summary>
    public ImmutableArray<string> SubjectAltNames { get; init => field = value.IsDefault ? [] : value; } = [];
}
