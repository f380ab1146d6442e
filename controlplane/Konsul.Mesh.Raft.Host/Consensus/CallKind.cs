namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Peer RPC kinds. The values are part of the wire format; 100 and up belong to the host.</summary>
internal enum CallKind : ushort
{
    /// <summary>Append commands, in one term: see <see cref="ForwardCodec"/>.</summary>
    Forward = 1,

    /// <summary>Queries a server's cluster bootstrap status.</summary>
    Bootstrap = 2,

    /// <summary>Requests admission to the cluster.</summary>
    Join = 3,

    /// <summary>A forwarded join: the server's ID (u64, little endian), then its request.</summary>
    JoinFor = 4,

    /// <summary>Removes a server. Body: its ID.</summary>
    Remove = 5,

    /// <summary>Transfers leadership. Body: the target's ID, or 0.</summary>
    Transfer = 6,

    /// <summary>The members as the leader knows them.</summary>
    Status = 7,

    /// <summary>Fetches the peer's state digests as an <see cref="Audit.CheckpointReport"/>.</summary>
    Checkpoints = 8,

    /// <summary>Replaces a voter. Body: the old ID, then the new ID.</summary>
    Replace = 9,

    /// <summary>Exchanges how much room the disks have: see <see cref="ClusterRoom"/>.</summary>
    Room = 10,
}
