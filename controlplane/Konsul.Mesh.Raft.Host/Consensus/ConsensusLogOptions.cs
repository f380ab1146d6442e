using Konsul.Mesh.Raft.Host.Storage;

namespace Konsul.Mesh.Raft.Host.Consensus;

public sealed record ConsensusLogOptions
{
    public static readonly TimeSpan DefaultTick = TimeSpan.FromMilliseconds(10);

    public required RaftStorageOptions Storage { get; init; }

    /// <summary>The tick interval. The heartbeat interval is 5 ticks. Default 10 ms.</summary>
    public TimeSpan Tick { get; init; } = DefaultTick;

    /// <summary>The election timeout, which is randomized up to twice this. Default 40.</summary>
    public int ElectionTicks { get; init; } = 40;

    public SnapshotSchedule Snapshots { get; init; } = new();

    /// <summary>Bytes of one command. Default 1.5 MiB, as in etcd.</summary>
    public int MaxProposalBytes { get; init; } = 1536 * 1024;

    /// <summary>Maximum pending local proposals; more are rejected as overloaded. Default 8192.</summary>
    public int MaxQueued { get; init; } = 8192;

    /// <summary>Maximum bytes of this server's pending proposals, and of a leader's uncommitted ones. Default 64 MiB.</summary>
    public long MaxQueuedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Null, the default, disables metrics.</summary>
    public RaftMetrics? Metrics { get; init; }

    internal ILoopRunner Runner { get; init; } = ThreadRunner.Instance;

    /// <summary>Lets tests override the core's options.</summary>
    internal Func<RaftOptions, RaftOptions> Tune { get; init; } = options => options;

    /// <summary>For tests whose requests must outlast an election on a busy machine.</summary>
    internal DriverTiming Timing { get; init; } = new();

    internal HostRules Rules => Storage.Rules;
}
