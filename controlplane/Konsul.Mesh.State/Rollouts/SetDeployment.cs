using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Starts, widens or ends a <see cref="Trial"/>, and records its verdict on the version.</summary>
public sealed record SetDeployment : Command
{
    /// <summary>Its ModifyIndex must be the stored one, or 0 for a new rollout.</summary>
    public required Rollout Rollout { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;

    public override string? RequiredFeature() =>
        Rollout is { IsRunning: true, Deployment: { IsRetry: true } or { WidenedPercent: > 0 } } ? ServerFeatures.TrialEvidence : null;

    public override Command? WithoutTrialEvidence() => this with { Rollout = Rollout.WithoutTrialEvidence() };
}
