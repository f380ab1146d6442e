using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A request attribute to hash.</summary>
public sealed record HashPolicy
{
    /// <summary>Chooses the part of the request to hash. Set either this field or <c>SourceIP</c>.</summary>
    /// <field values="header cookie query_parameter"/>
    public string Field { get; init => field = value ?? ""; } = "";

    /// <summary>Names the header, cookie or query parameter. <c>Field</c> requires it.</summary>
    public string FieldValue { get; init => field = value ?? ""; } = "";

    /// <summary>Makes the proxy set the cookie when a request lacks it. It needs <c>Session</c> or <c>TTL</c> to take effect.</summary>
    public CookieConfig? CookieConfig { get; init; }

    /// <summary>Hashes the client's IP address.</summary>
    [JsonPropertyName("SourceIP")]
    public bool SourceIp { get; init; }

    /// <summary>Skips the later items if this one finds a value.</summary>
    public bool Terminal { get; init; }
}
