using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A cookie to set when the request has none.</summary>
public sealed record CookieConfig
{
    /// <summary>Sets a cookie that ends with the browser's session. It cannot be combined with <c>TTL</c>.</summary>
    public bool Session { get; init; }

    /// <summary>Sets a cookie that lasts this long.</summary>
    /// <field default="none"/>
    [JsonPropertyName("TTL")]
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan Ttl { get; init; }

    /// <summary>Sets the cookie's <c>Path</c> attribute.</summary>
    public string Path { get; init => field = value ?? ""; } = "";
}
