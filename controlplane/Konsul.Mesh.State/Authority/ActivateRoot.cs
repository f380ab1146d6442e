using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>The published root signs from now on; the one before is trusted for a while.</summary>
public sealed record ActivateRoot : Command
{
    public required string RootId { get; init; }

    /// <summary>The time on the proposer's clock.</summary>
    public required DateTimeOffset At { get; init; }

    /// <summary>When the old root may be removed.</summary>
    public required DateTimeOffset OldTrustedUntil { get; init; }

    /// <summary>The expected CA revision, for compare-and-set.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
