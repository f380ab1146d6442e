namespace Konsul.Mesh.Log;

/// <summary>The writes that a disk has room for. Each value includes the later ones. The values are part of the wire format.</summary>
public enum DiskRoom : byte
{
    AllWrites = 0,

    /// <summary>What keeps a mesh running.</summary>
    EssentialWrites = 1,

    Deletions = 2,
}
