namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Runs posted work and clock ticks on the driver, then publishes the status.</summary>
internal sealed class OwnerLoop(NodeDriver driver, StatusTracker status, ConsensusLogOptions options, TimeProvider time)
{
    /// <summary>
    /// Missed ticks replayed after a process pause, before queued messages are handled. The rest are dropped: safety does not depend on
    /// them, and a burst would start a needless election.
    /// </summary>
    private const int MaxTicksAtOnce = 3;

    private const int TicksPerReport = 5;
    private readonly Mailbox<Action> _mailbox = new();
    private List<Action> _batch = [];
    private long _nextTick = time.GetTimestamp();
    private long _nextReport = time.GetTimestamp();

    /// <summary>The queue length.</summary>
    public int Waiting => _mailbox.Count;

    public bool Post(Action work) => _mailbox.Post(work);

    public void Close() => _mailbox.Close();

    /// <summary>Time until the owner loop must run, even with an empty queue.</summary>
    public TimeSpan UntilNextTick()
    {
        var left = _nextTick - time.GetTimestamp();

        // Round up: waits are truncated to milliseconds, and a zero wait would spin.
        return left <= 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Ceiling(1000.0 * left / time.TimestampFrequency));
    }

    public bool TakeTurn(bool mayWait)
    {
        if (!_mailbox.Take(ref _batch, mayWait ? UntilNextTick() : TimeSpan.Zero))
        {
            return false;
        }

        foreach (var work in _batch)
        {
            work();
        }

        var now = time.GetTimestamp();
        var step = (long)(options.Tick.TotalSeconds * time.TimestampFrequency);
        for (var i = 0; i < MaxTicksAtOnce && now >= _nextTick; i++, _nextTick += step)
        {
            driver.Tick();
        }

        _nextTick = Math.Max(_nextTick, now - step);
        driver.Pump();
        status.PublishStatus();
        if (now >= _nextReport)
        {
            _nextReport = now + (step * TicksPerReport);
            status.PublishConsensus();
        }

        return true;
    }
}
