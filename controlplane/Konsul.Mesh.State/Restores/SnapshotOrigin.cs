namespace Konsul.Mesh.State.Restores;

/// <summary>How a snapshot relates to the state that it replaces. That decides which of the two knows what is running.</summary>
internal enum SnapshotOrigin
{
    /// <summary>An earlier state of this mesh. Whatever ran then and is missing now has ended.</summary>
    Past,

    /// <summary>A state of this mesh that the cluster has not reached, as after the loss of its disks. Both may list what runs.</summary>
    Ahead,

    /// <summary>Another mesh, which includes every restore onto a new cluster. Only the servers outlive the change of identity.</summary>
    OtherMesh,
}
