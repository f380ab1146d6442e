using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>Removes a retired root. Rejected before its trust period ends.</summary>
public sealed record RemoveRoot : Command
{
    public required string RootId { get; init; }

    /// <summary>The time on the proposer's clock.</summary>
    public required DateTimeOffset At { get; init; }

    /// <summary>The expected CA revision, for compare-and-set.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
