using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Intentions;

/// <summary>A claim that must have a value, or hold it as one of several.</summary>
public sealed record ClaimMatch
{
    /// <summary>Names the claim. For a nested claim, list the names from the outermost to the innermost.</summary>
    /// <field default="required"/>
    public ImmutableArray<string> Path { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Gives the value that the claim must have, or hold as one of several.</summary>
    /// <field default="required"/>
    public string Value { get; init => field = value ?? ""; } = "";
}
