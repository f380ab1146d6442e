namespace Konsul.Mesh.State.Catalog;

/// <summary>Whether an instance should get calls, and if not, why. A sidecar's app counts toward the sidecar's standing.</summary>
public enum Standing
{
    /// <summary>No check is critical.</summary>
    Serving,

    /// <summary>It is healthy, but its guarded version has not been released.</summary>
    Held,

    /// <summary>The servers have lost contact with it, and know of no failure. It may well be serving.</summary>
    Silent,

    /// <summary>The record of a pod that the Service of this name does not select. Nothing is wrong, so reports leave it out.</summary>
    Unselected,

    Failing,
}
