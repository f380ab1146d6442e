using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>rate-limit</c> entry limits what all instances of a service or ingress gateway accept together. It has the name of that service or
/// gateway. The kind is an extension.
/// </summary>
public sealed record RateLimit : ConfigEntry
{
    public const string KindWord = "rate-limit";

    public override string Kind => KindWord;

    /// <summary>Lists up to 100 limits. A request must pass every limit that matches it.</summary>
    /// <field default="required"/>
    public ImmutableArray<RateLimitRule> Limits { get; init => field = value.IsDefault ? [] : value; } = [];
}
