using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A local JWKS; set exactly one of the two.</summary>
public sealed record LocalKeySet
{
    /// <summary>Holds a JSON Web Key Set in base64. Set either this field or <c>Filename</c>.</summary>
    [JsonPropertyName("JWKS")]
    public string Jwks { get; init => field = value ?? ""; } = "";

    /// <summary>Names a file on the proxy's host that holds the key set. It is checked for changes every 2 s.</summary>
    public string Filename { get; init => field = value ?? ""; } = "";
}
