using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>Replaces the roots, if they are still those that the issuer saw. A rotation goes on if its root is among them.</summary>
public sealed record SetRoots : Command
{
    public required ImmutableArray<CaRoot> Roots { get; init; }

    /// <summary>The CA table's index that the issuer read.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
