namespace Konsul.Mesh.Model.Catalog;

/// <summary>Why a check is critical. Stored by number.</summary>
public enum CheckCause
{
    /// <summary>The instance answered that it is unhealthy, refused a connection, or someone reported so.</summary>
    Reported,

    /// <summary>A probe or a TTL got no answer at all.</summary>
    NoResponse,

    /// <summary>The servers have lost contact with the instance's proxy or node.</summary>
    NoHeartbeat,

    /// <summary>The instance waits for the release of its <see cref="GuardedVersions">version</see>.</summary>
    Held,

    /// <summary>The pod has a record under this name, but the Service of that name does not select it.</summary>
    Unselected,

    /// <summary>The instance was taken out on purpose: it is terminating, or in maintenance.</summary>
    Withdrawn,
}
