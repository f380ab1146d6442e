namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Runs posted work and clock ticks on the driver, then publishes the status. It sleeps through the ticks before the driver's next
/// deadline, and replays them when it wakes.
/// </summary>
internal sealed class OwnerLoop(NodeDriver driver, StatusTracker status, ConsensusLogOptions options, TimeProvider time)
{
    /// <summary>
    /// Ticks from the deadline on that are replayed after a process pause, once the queued messages are handled. The rest are dropped:
    /// safety does not depend on them, and a burst would start a needless election.
    /// </summary>
    private const int MaxTicksAtOnce = 3;

    private const int TicksPerReport = 5;
    private readonly Mailbox<Action> _mailbox = new();
    private readonly long _step = (long)(options.Tick.TotalSeconds * time.TimestampFrequency);
    private List<Action> _batch = [];
    private long _nextTick = time.GetTimestamp();
    private long _nextReport = time.GetTimestamp();

    /// <summary>The ticks from <see cref="_nextTick"/> on that have no effect.</summary>
    private int _quietTicks;

    /// <summary>The queue length.</summary>
    public int Waiting => _mailbox.Count;

    public bool Post(Action work) => _mailbox.Post(work);

    public void Close() => _mailbox.Close();

    /// <summary>Time until the owner loop must run, even with an empty queue.</summary>
    public TimeSpan UntilDeadline()
    {
        var left = _nextTick + (_quietTicks * _step) - time.GetTimestamp();

        // Round up: waits are truncated to milliseconds, and a zero wait would spin.
        return left <= 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Ceiling(1000.0 * left / time.TimestampFrequency));
    }

    public bool TakeTurn(bool mayWait)
    {
        if (!_mailbox.Take(ref _batch, mayWait ? UntilDeadline() : TimeSpan.Zero))
        {
            return false;
        }

        // These ticks passed before the work arrived, so they must not count against a timeout that it resets.
        Tick(time.GetTimestamp(), _quietTicks);
        foreach (var work in _batch)
        {
            work();
        }

        var now = time.GetTimestamp();
        Tick(now, MaxTicksAtOnce);
        _nextTick = Math.Max(_nextTick, now - _step);
        driver.Pump();
        status.PublishStatus();
        _quietTicks = driver.TicksToDeadline() - 1;
        if (now >= _nextReport)
        {
            _nextReport = now + (_step * TicksPerReport);
            status.PublishConsensus();
        }
        else
        {
            // What this turn has changed must still be reported.
            _quietTicks = Math.Min(_quietTicks, TicksPerReport);
        }

        return true;
    }

    /// <summary>Runs the ticks that are due, up to a limit.</summary>
    private void Tick(long now, int limit)
    {
        for (var i = 0; i < limit && now >= _nextTick; i++, _nextTick += _step)
        {
            driver.Tick();
        }
    }
}
