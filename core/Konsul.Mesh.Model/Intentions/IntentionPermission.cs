using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.Intentions;

/// <summary>Allows or denies matching requests.</summary>
public sealed record IntentionPermission
{
    /// <summary>Decides the requests that match.</summary>
    /// <field default="required" values="allow deny"/>
    public string Action { get; init => field = value ?? ""; } = "";

    /// <summary>Selects requests. All of its conditions must match. A permission needs this field, <c>JWT</c> or both.</summary>
    /// <field default="every request"/>
    [JsonPropertyName("HTTP")]
    public IntentionHttpMatch? Http { get; init; }

    /// <summary>Requires a JWT of the requests that match, in addition to the entry's own <c>JWT</c>.</summary>
    [JsonPropertyName("JWT")]
    public IntentionJwt? Jwt { get; init; }

    /// <summary>The entry-level JWT requirement, which also applies. Copied from the entry, not set by users.</summary>
    [JsonIgnore]
    public IntentionJwt? CommonJwt { get; init; }
}
