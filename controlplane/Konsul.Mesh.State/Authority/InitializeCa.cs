using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>Sets the cluster ID and first roots. Conflicts if a CA exists; the loser of a race reads the winner's.</summary>
public sealed record InitializeCa : Command
{
    public required Guid ClusterId { get; init; }

    public required ImmutableArray<CaRoot> Roots { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
