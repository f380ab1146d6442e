using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Starts, advances or ends a rollout, atomically with the entries that this changes.</summary>
public sealed record SetRollout : ConfigCommand
{
    /// <summary>Its ModifyIndex must be the stored one, or 0 for a new rollout.</summary>
    public required Rollout Rollout { get; init; }

    /// <summary>Refused if any entry of the rollout has been edited.</summary>
    public ChangeSet? Changes { get; init; }

    /// <summary>A rollout that has begun must be able to end.</summary>
    public override WritePriority Priority() => Rollout.ModifyIndex > 0 ? WritePriority.Essential : WritePriority.Ordinary;

    public override Command? WithoutTrialEvidence() => this with { Rollout = Rollout.WithoutTrialEvidence() };
}
