using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Paths of the app that are reachable without mTLS.</summary>
public sealed record ExposeConfig
{
    /// <summary>Health checks connect to their targets directly, so their paths need not be exposed.</summary>
    /// <field mark="inert"/>
    public bool Checks { get; init; }

    /// <summary>Lists the paths to expose.</summary>
    public ImmutableArray<ExposePath> Paths { get; init => field = value.IsDefault ? [] : value; } = [];
}
