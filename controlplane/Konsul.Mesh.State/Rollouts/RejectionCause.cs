namespace Konsul.Mesh.State.Rollouts;

public enum RejectionCause
{
    Regression,

    /// <summary>There were signs of harm without proof, or too few calls for a version that must pass.</summary>
    Doubt,

    Request,
}
