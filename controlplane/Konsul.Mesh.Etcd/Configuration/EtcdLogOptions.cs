using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Raft.Host;

namespace Konsul.Mesh.Etcd.Configuration;

public sealed record EtcdLogOptions
{
    public required EtcdConnectionOptions Connection { get; init; }

    /// <summary>Every key of the log starts with it; ends with a slash. Nothing else may write there.</summary>
    public required string Prefix { get; init; }

    /// <summary>One per server.</summary>
    public required string NodeId { get; init; }

    /// <summary>Identifies the log's owner, e.g. the datacenter. A prefix that holds another owner's log is rejected. No spaces.</summary>
    public required string ClusterId { get; init; }

    /// <summary>Keeps the newest snapshot and which log it is of; made when missing. May be lost: everything in it is in etcd too.</summary>
    public required string Directory { get; init; }

    /// <summary>Life of this server's lease in whole seconds; a leader that is cut off is replaced after it.</summary>
    public TimeSpan LeaseTtl { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a proposal or a read barrier waits for an etcd that does not answer.</summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long the start waits for etcd.</summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The interval for polling the log, even if the watch is silent.</summary>
    public TimeSpan CheckEvery { get; init; } = TimeSpan.FromSeconds(10);

    public SnapshotSchedule Snapshots { get; init; } = new();

    /// <summary>How many entries before the oldest snapshot stay in etcd.</summary>
    public int TrailingEntries { get; init; } = 10_240;

    /// <summary>
    /// After so many bytes between two snapshots, no trailing entries stay and etcd is compacted at once. At that rate, either would
    /// fill etcd's quota.
    /// </summary>
    public long HeavyBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The leader puts a snapshot of up to so many bytes into etcd, for servers that come without one. Half of etcd's quota would be too much:
    /// the old one is still there while the new one is written.
    /// </summary>
    public long MaxStoredSnapshotBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>
    /// The delay before compacting etcd's history up to removed entries. Compaction affects all users of that etcd.
    /// <see cref="Timeout.InfiniteTimeSpan"/> leaves it to etcd's auto-compaction.
    /// </summary>
    public TimeSpan CompactAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Bytes; etcd's own limit of a request is 1.5 MiB by default.</summary>
    public int MaxProposalBytes { get; init; } = 1024 * 1024;

    /// <summary>Proposals that may wait; one more is refused as overloaded.</summary>
    public int MaxQueued { get; init; } = 8192;

    /// <summary>Bytes of proposals that may wait.</summary>
    public long MaxQueuedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Group commit: the most queued commands written to one etcd key, subject to the byte limit.</summary>
    public int MaxBatchEntries { get; init; } = 1024;

    public int MaxBatchBytes { get; init; } = 1024 * 1024;
}
