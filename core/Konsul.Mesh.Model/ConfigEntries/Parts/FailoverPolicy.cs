using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>In which order datacenters are tried.</summary>
public sealed record FailoverPolicy
{
    /// <summary>Every mode works as <c>sequential</c>.</summary>
    /// <field mark="inert" default="`sequential`" values="sequential order-by-locality"/>
    public string Mode { get; init => field = value ?? ""; } = "";

    /// <summary>Targets are not ordered by region.</summary>
    /// <field mark="inert"/>
    public ImmutableArray<string> Regions { get; init => field = value.IsDefault ? [] : value; } = [];
}
