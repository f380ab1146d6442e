using Konsul.Mesh.Log;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Watches the append and apply loops from the owner loop. Raft alone does not notice when they hang: heartbeats need neither, and the
/// followers of a leader with a frozen disk commit without it.
/// </summary>
internal sealed class StorageMonitor(int stallTicks)
{
    private readonly StallTimer _writing = new(stallTicks);
    private readonly StallTimer _applying = new(stallTicks);

    public bool IsDiskFull { get; set; }

    /// <summary>The disk comes first, because an entry is applied only once it is durable.</summary>
    public LogFault Fault =>
        IsDiskFull ? LogFault.DiskFull
        : _writing.IsStalled ? LogFault.DiskStalled
        : _applying.IsStalled ? LogFault.ApplyStalled
        : LogFault.None;

    public bool HasDiskFault => Fault is LogFault.DiskFull or LogFault.DiskStalled;

    /// <inheritdoc cref="LogStatus.IsBehind"/>
    public bool IsBehind => _applying.IsStalled;

    public static ProposalRefusedException RefusalFor(LogFault fault) => fault switch
    {
        LogFault.DiskFull => new(ProposalRefusal.DiskFull, "The disk that holds the Raft log is full."),
        LogFault.DiskStalled => new(ProposalRefusal.Stalled, "the disk that holds this server's Raft log does not respond"),
        _ => new(ProposalRefusal.Stalled, "this server is stalled while applying its Raft log"),
    };

    /// <summary>For a write that was already on its way to the log.</summary>
    public static TimeoutException UnknownOutcomeFor(LogFault fault)
    {
        var cause = fault == LogFault.DiskFull ? "The disk filled up" : "The disk stopped responding";
        return new TimeoutException($"{cause} before the write was committed; the write may or may not take effect");
    }

    public void Observe(long tick, LogPosition position, bool isTermDurable)
    {
        _writing.Observe(tick, position.Durable, hasWork: position.Durable < position.Last || !isTermDurable);
        _applying.Observe(tick, position.Applied, hasWork: position.Applied < position.Committed);
    }
}
