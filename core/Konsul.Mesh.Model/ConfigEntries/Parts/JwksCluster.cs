using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>How the keys' server is found and trusted.</summary>
public sealed record JwksCluster
{
    /// <summary>Envoy uses it to choose how it resolves the host.</summary>
    /// <field mark="inert" values="STRICT_DNS STATIC LOGICAL_DNS EDS ORIGINAL_DST"/>
    public string DiscoveryType { get; init => field = value ?? ""; } = "";

    /// <summary>Says which CAs verify an <c>https</c> server.</summary>
    /// <field default="the system's CAs"/>
    [JsonPropertyName("TLSCertificates")]
    public JwksTlsCertificates? TlsCertificates { get; init; }

    /// <summary><c>RequestTimeoutMs</c> limits the whole download.</summary>
    /// <field mark="inert"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan ConnectTimeout { get; init; }
}
