namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>Whether a rollout is running, or how it ended.</summary>
public static class RolloutStatusName
{
    /// <summary>The servers are watching the change.</summary>
    public const string Running = "running";

    /// <summary>The guarded change showed no regression, and stays in force.</summary>
    public const string Passed = "passed";

    /// <summary>The canary completed its steps, or the rollout was promoted on request.</summary>
    public const string Promoted = "promoted";

    /// <summary>The change regressed and was undone, or was refused before it was written.</summary>
    public const string Reverted = "reverted";

    /// <summary>The calls were too few or too unclear to judge the change.</summary>
    public const string Inconclusive = "inconclusive";

    /// <summary>Another write changed one of its entries, so nothing was restored.</summary>
    public const string Superseded = "superseded";

    /// <summary>The rollout was aborted on request.</summary>
    public const string Aborted = "aborted";

    /// <summary>The previous revisions were to be restored, but could not be.</summary>
    public const string Failed = "failed";

    /// <summary>The entries were already as requested, so no rollout is stored.</summary>
    public const string Unchanged = "unchanged";

    /// <summary>The request was a dry run, so no rollout is stored.</summary>
    public const string Planned = "planned";
}
