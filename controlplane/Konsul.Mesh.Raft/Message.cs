using System.Collections.Immutable;

namespace Konsul.Mesh.Raft;

/// <summary>An immutable message between nodes or within one. The type determines which fields are used.</summary>
public sealed record Message
{
    public required MessageType Type { get; init; }

    /// <summary>A node ID or <see cref="LocalTarget"/>; 0 for an unaddressed local message.</summary>
    public ulong To { get; init; }

    public ulong From { get; init; }

    /// <summary>0 on local messages and on what is forwarded to the leader.</summary>
    public ulong Term { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/>. AppResp that rejects: hint term.</summary>
    public ulong LogTerm { get; init; }

    /// <summary>
    /// App: the entry before <see cref="Entries"/>. AppResp: what is now held, or what is rejected. Vote: the candidate's last entry.
    /// Heartbeat, and a response that rejects it: what the follower has acknowledged. StorageAppend: <see cref="HardState.CatchUpTo"/>.
    /// </summary>
    public ulong Index { get; init; }

    public ImmutableArray<Entry> Entries { get; init; } = [];

    /// <summary>
    /// App, Heartbeat: the leader's commit index. Vote rejection: the voter's, with that entry's term in <see cref="LogTerm"/>.
    /// </summary>
    public ulong Commit { get; init; }

    /// <summary>StorageAppend: the hard state's vote.</summary>
    public ulong Vote { get; init; }

    public Snapshot? Snapshot { get; init; }

    public bool Reject { get; init; }

    /// <summary>AppResp or HeartbeatResp that rejects: the last index that may match.</summary>
    public ulong RejectHint { get; init; }

    /// <summary>
    /// Heartbeats and responses: the leader's sequence number for the newest pending read. ReadIndex and its response: the requester's read
    /// number. Votes: 1 for a transfer, which overrides the lease. TransferLeader: the target.
    /// </summary>
    public ulong Context { get; init; }

    /// <summary>StorageAppend and StorageApply: what is to be delivered when it is done.</summary>
    public ImmutableArray<Message> Responses { get; init; } = [];
}
