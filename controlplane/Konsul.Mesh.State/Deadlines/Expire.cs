using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Deadlines;

/// <summary>Proposed by the leader when deadlines pass. Deadlines renewed since then are kept.</summary>
public sealed record Expire : Command
{
    /// <summary>Maximum deadlines per command.</summary>
    public const int MaxDue = 256;

    public ImmutableArray<Deadline> Due { get; init; } = [];

    public override WritePriority Priority() => WritePriority.Deletion;
}
