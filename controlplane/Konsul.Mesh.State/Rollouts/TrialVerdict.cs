namespace Konsul.Mesh.State.Rollouts;

/// <summary>How the <see cref="Trial"/> of a version ended.</summary>
/// <param name="Reason">In sentences for people. They name no service but the version's own.</param>
public closed record TrialVerdict(string Reason)
{
    /// <param name="HasPassed">False if a person released it, or it had nothing to take over from.</param>
    public sealed record Released(string Reason, bool HasPassed) : TrialVerdict(Reason);

    /// <summary>The version is released, although it had too few calls to be judged.</summary>
    public sealed record Unjudged(string Reason) : TrialVerdict(Reason);

    /// <summary>The version stays held until a person releases it, or it passes a retry.</summary>
    public sealed record Rejected(string Reason, RejectionCause Cause) : TrialVerdict(Reason);

    /// <summary>Nothing is decided.</summary>
    public sealed record Postponed(string Reason) : TrialVerdict(Reason);
}
