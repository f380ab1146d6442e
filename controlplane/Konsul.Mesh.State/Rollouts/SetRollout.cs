using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Starts, advances or ends a rollout, atomically with the entries that this changes.</summary>
public sealed record SetRollout : ConfigCommand
{
    /// <summary>Its ModifyIndex must be the stored one, or 0 for a new rollout.</summary>
    public required Rollout Rollout { get; init; }

    /// <summary>Refused if any entry of the rollout has been edited.</summary>
    public ChangeSet? Changes { get; init; }

    public override string RequiredFeature() => ServerFeatures.ConfigHistory;

    public override bool HasUsername() => base.HasUsername() || Rollout.Stamp.Username is not null;

    public override ConfigCommand WithoutUsername() =>
        (SetRollout)base.WithoutUsername() with { Rollout = Rollout with { Stamp = Rollout.Stamp with { Username = null } } };
}
