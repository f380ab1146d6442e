using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Intentions;

/// <summary>A JWT requirement.</summary>
public sealed record IntentionJwt
{
    /// <summary>Lists the providers whose tokens are accepted. A token of any one of them is enough.</summary>
    /// <field default="required"/>
    public ImmutableArray<IntentionJwtProvider> Providers { get; init => field = value.IsDefault ? [] : value; } = [];
}
