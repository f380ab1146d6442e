using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>The <c>mesh</c> entry holds the settings that apply to the whole mesh. Its name is always <c>mesh</c>.</summary>
public sealed record MeshConfig : ConfigEntry
{
    public const string KindWord = "mesh";

    public override string Kind => KindWord;

    /// <summary>Says what transparent proxies do with connections to addresses outside the mesh.</summary>
    public MeshTransparentProxy? TransparentProxy { get; init; }

    /// <summary>Lets <c>service-defaults</c> and <c>proxy-defaults</c> set <c>MutualTLSMode</c> to <c>permissive</c>.</summary>
    [JsonPropertyName("AllowEnablingPermissiveMutualTLS")]
    public bool AllowEnablingPermissiveMutualTls { get; init; }

    /// <summary>Envoy uses it to validate its route tables.</summary>
    /// <field mark="inert"/>
    public bool ValidateClusters { get; init; }

    /// <summary>Traffic between proxies always uses TLS 1.3.</summary>
    /// <field mark="inert"/>
    [JsonPropertyName("TLS")]
    public MeshTls? Tls { get; init; }

    /// <summary>Configures how proxies treat the HTTP requests that they receive.</summary>
    [JsonPropertyName("HTTP")]
    public MeshHttp? Http { get; init; }

    /// <summary>Configures the connections to peers.</summary>
    public MeshPeering? Peering { get; init; }
}
