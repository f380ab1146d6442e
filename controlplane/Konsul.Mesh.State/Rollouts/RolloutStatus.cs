namespace Konsul.Mesh.State.Rollouts;

/// <summary>Stored by number.</summary>
public enum RolloutStatus
{
    Running,
    Passed,
    Promoted,
    Reverted,
    Inconclusive,

    /// <summary>One of its entries was edited, or another datacenter became the primary.</summary>
    Superseded,
    Aborted,

    /// <summary>The previous revisions were to be restored, but could not be.</summary>
    Failed,

    /// <summary>There was nothing to write. Not stored.</summary>
    Unchanged,

    /// <summary>A dry run. Not stored.</summary>
    Planned,
}
