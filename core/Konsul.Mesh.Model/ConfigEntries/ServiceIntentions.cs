using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>service-intentions</c> entry says who may call the service that it is named after. The name <c>*</c> covers every service.
/// </summary>
public sealed record ServiceIntentions : ConfigEntry
{
    public const string KindWord = "service-intentions";

    public override string Kind => KindWord;

    /// <summary>Requires a JWT of every caller.</summary>
    [JsonPropertyName("JWT")]
    public IntentionJwt? Jwt { get; init; }

    /// <summary>Lists one intention for each caller.</summary>
    /// <field default="required"/>
    public ImmutableArray<SourceIntention> Sources { get; init => field = value.IsDefault ? [] : value; } = [];
}
