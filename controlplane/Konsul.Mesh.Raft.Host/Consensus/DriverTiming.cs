namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Waiting times in ticks.</summary>
internal sealed record DriverTiming
{
    /// <summary>Reads and writes fail after this long without a leader or contact with a quorum. Default 15 (150 ms).</summary>
    public int NoQuorumTicks { get; init; } = 15;

    /// <summary>Reads and writes fail after this long without a leader, even with a quorum. Default 500 (5 s).</summary>
    public int MaxLeaderlessTicks { get; init; } = 500;

    /// <summary>The retry interval for unanswered reads. Default 20 (200 ms).</summary>
    public int ReadRetryTicks { get; init; } = 20;

    /// <summary>The retry interval for failed forwarding. Default 2 (20 ms).</summary>
    public int ForwardRetryTicks { get; init; } = 2;

    /// <summary>Staggers the servers' campaigns after the connection to the leader is lost. Default 3 (30 ms).</summary>
    public int FailoverTicks { get; init; } = 3;

    /// <summary>How long fast failover stays active; exceeds the longest election timeout. Default 80 (800 ms).</summary>
    public int FailoverLimitTicks { get; init; } = 80;

    /// <summary>Leader messages that arrive this soon after a disconnect may predate it. Default 5 (50 ms).</summary>
    public int LateTicks { get; init; } = 5;

    /// <summary>Delay before campaigning after starting an election or granting a vote. Default 10 (100 ms).</summary>
    public int CandidateTicks { get; init; } = 10;

    /// <summary>How long a membership change waits to become safe, e.g. for a learner to catch up. Default 100 (1 s).</summary>
    public int ChangeTicks { get; init; } = 100;

    /// <summary>How long a removal waits to hear from the remaining servers. Default 20 (200 ms).</summary>
    public int ContactTicks { get; init; } = 20;

    /// <summary>A server that disconnected this recently is the last choice for leadership transfer. Default 3000 (30 s).</summary>
    public int FreshTicks { get; init; } = 3000;

    /// <summary>The timeout for transferring leadership to a chosen successor. Default 100 (1 s).</summary>
    public int TransferTicks { get; init; } = 100;

    /// <summary>A disk or state machine that completes nothing for this long is stalled. Default 500 (5 s).</summary>
    public int StallTicks { get; init; } = 500;

    /// <summary>The longest that a candidate waits for slow voters. Default 2000 (20 s).</summary>
    public int MaxPatienceTicks { get; init; } = 2000;
}
