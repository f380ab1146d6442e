using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>
/// Starts or ends the rollout of a deployment. One that ends as restored rejects its version, one that is superseded decides nothing, and
/// any other releases it.
/// </summary>
public sealed record SetDeployment : Command
{
    /// <summary>Its ModifyIndex must be the stored one, or 0 for a new rollout.</summary>
    public required Rollout Rollout { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
