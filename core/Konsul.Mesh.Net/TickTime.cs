namespace Konsul.Mesh.Net;

/// <summary>The system's clock, with timers that share a tick and fire on threads of their own. See <see cref="SharedTick"/>.</summary>
/// <remarks>
/// Callbacks run on the thread that woke, because a hand-off would cost more wakeups. One may block, as on a frozen disk, so two threads
/// take turns: while one runs callbacks, the other already sleeps until the next tick. If none sleeps, another is started. A blocked
/// callback thus delays the rest by one tick, and watching for it costs no wakeup. The threads end with the last timer.
/// </remarks>
internal sealed class TickTime(TimeSpan tick) : TimeProvider
{
    private const int MaxSleepers = 2;

    [ThreadStatic]
    private static TickTime? _current;

    /// <summary>Each process has its own phase, so that the proxies of a node do not all wake together.</summary>
    private readonly long _started = System.GetTimestamp();

    /// <summary>Guards all state, including that of the timers. Times count from <see cref="_started"/>.</summary>
    private readonly object _lock = new();
    private readonly SortedSet<TickTimer> _armed = new(Comparer<TickTimer>.Create(static (a, b) => (a.Due, a.Id).CompareTo((b.Due, b.Id))));

    /// <summary>When each sleeping thread will wake.</summary>
    private readonly List<TimeSpan> _sleepers = [];
    private int _starting;
    private long _created;

    private TimeSpan Now => GetElapsedTime(_started);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new TickTimer(this, Interlocked.Increment(ref _created), callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>A wait of whole ticks counts from the last tick.</summary>
    internal TimeSpan EndOf(TimeSpan wait, TimeSpan now)
    {
        var isWholeTicks = wait.Ticks % tick.Ticks == 0;
        var start = isWholeTicks ? now - TimeSpan.FromTicks(now.Ticks % tick.Ticks) : now;
        return start + wait;
    }

    private bool Change(TickTimer timer, TimeSpan dueTime, TimeSpan period)
    {
        lock (_lock)
        {
            if (timer.IsDisposed)
            {
                return false;
            }

            _armed.Remove(timer);
            timer.Period = period;
            timer.Due = dueTime < TimeSpan.Zero ? null : EndOf(dueTime, Now);
            timer.IsChanged = true;
            if (timer.Due is { } due && !timer.IsRunning)
            {
                _armed.Add(timer);
                WakeBy(due);
            }

            return true;
        }
    }

    /// <returns>Completes when its callback is not running.</returns>
    private Task Remove(TickTimer timer)
    {
        lock (_lock)
        {
            _armed.Remove(timer);
            timer.IsDisposed = true;
            return timer.IsRunning ? (timer.Ended ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    private void WakeBy(TimeSpan due)
    {
        // A tick's own thread looks at the timers again after its callback.
        var isInCallback = _current == this;
        if (_sleepers.Count == 0)
        {
            StartThread();
        }
        else if (!isInCallback && due < _sleepers.Min())
        {
            Monitor.PulseAll(_lock);
        }
    }

    private void StartThread()
    {
        if (_starting == 0)
        {
            new Thread(Run) { IsBackground = true, Name = "Shared tick" }.UnsafeStart();
            _starting++;
        }
    }

    private void Run()
    {
        _current = this;
        lock (_lock)
        {
            _starting--;
        }

        while (WaitForDue() is { } timer)
        {
            timer.Fire();
            Finish(timer);
        }
    }

    private void Finish(TickTimer timer)
    {
        lock (_lock)
        {
            timer.IsRunning = false;
            timer.Ended?.SetResult();
            if (!timer.IsChanged)
            {
                timer.Due = timer.Period > TimeSpan.Zero ? EndOf(timer.Period, Now) : null;
            }

            if (timer is { IsDisposed: false, Due: not null })
            {
                _armed.Add(timer);
            }
        }
    }

    /// <returns>Null when this thread is no longer needed.</returns>
    private TickTimer? WaitForDue()
    {
        lock (_lock)
        {
            while (_armed.Min?.Due is { } due)
            {
                var now = Now;
                if (due <= now)
                {
                    return TakeFirst();
                }

                var isCovered = _sleepers.Count > 0 && _sleepers.Min() <= due;
                if (isCovered && _sleepers.Count >= MaxSleepers)
                {
                    break;
                }

                // A thread that another one covers takes the tick after that one's turn.
                var nextTick = EndOf(tick, isCovered ? Later(now, _sleepers.Min()) : now);
                var wakeAt = isCovered || nextTick < due ? nextTick : due;
                _sleepers.Add(wakeAt);
                Monitor.Wait(_lock, (int)Math.Ceiling((wakeAt - now).TotalMilliseconds));
                _sleepers.Remove(wakeAt);
            }

            return null;
        }

        static TimeSpan Later(TimeSpan a, TimeSpan b) => a > b ? a : b;
    }

    private TickTimer TakeFirst()
    {
        var timer = _armed.Min!;
        _armed.Remove(timer);
        (timer.IsRunning, timer.IsChanged) = (true, false);
        if (_sleepers.Count == 0 && _armed.Count > 0)
        {
            StartThread();
        }

        return timer;
    }

    private sealed class TickTimer(TickTime time, long id, TimerCallback callback, object? state) : ITimer
    {
        public long Id => id;

        /// <summary>Null while it is stopped.</summary>
        public TimeSpan? Due { get; set; }

        public TimeSpan Period { get; set; }

        /// <summary>A running timer is armed again only when its callback returns.</summary>
        public bool IsRunning { get; set; }

        /// <summary>Whether it was set after its callback began.</summary>
        public bool IsChanged { get; set; }

        public bool IsDisposed { get; set; }

        public TaskCompletionSource? Ended { get; set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period) => time.Change(this, dueTime, period);

        public void Dispose() => _ = time.Remove(this);

        public ValueTask DisposeAsync() => new(time.Remove(this));
    }
}
