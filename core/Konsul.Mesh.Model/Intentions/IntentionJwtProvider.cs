using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Intentions;

/// <summary>A token of one provider, with claims.</summary>
public sealed record IntentionJwtProvider
{
    /// <summary>Names a <c>jwt-provider</c> entry.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Lists claims that the token must all have.</summary>
    public ImmutableArray<ClaimMatch> VerifyClaims { get; init => field = value.IsDefault ? [] : value; } = [];
}
