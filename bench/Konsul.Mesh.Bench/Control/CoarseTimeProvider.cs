namespace Konsul.Mesh.Bench.Control;

/// <summary>
/// The system clock, with timers that fire up to 10 ms late. The runtime scans all its timers several times a second, which for 10,000
/// sidecars is a fifth of the simulator's CPU. Thread-safe.
/// </summary>
internal sealed class CoarseTimeProvider : TimeProvider, IDisposable
{
    private static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();
    private readonly PriorityQueue<CoarseTimer, TimeSpan> _queue = new();
    private readonly long _started = System.GetTimestamp();
    private readonly ITimer _ticks;

    public CoarseTimeProvider() => _ticks = System.CreateTimer(_ => Fire(), null, Resolution, Resolution);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new CoarseTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    public void Dispose() => _ticks.Dispose();

    private void Fire()
    {
        lock (_lock)
        {
            var now = GetElapsedTime(_started);
            while (_queue.TryPeek(out _, out var due) && due <= now)
                _queue.Dequeue().OnDue(due, now);
        }
    }

    private sealed class CoarseTimer(CoarseTimeProvider owner, TimerCallback callback, object? state) : ITimer, IThreadPoolWorkItem
    {
        private TimeSpan? _due;
        private TimeSpan _period;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (owner._lock)
            {
                _period = period;
                Schedule(_isDisposed || dueTime == Timeout.InfiniteTimeSpan ? null : owner.GetElapsedTime(owner._started) + dueTime);
                return !_isDisposed;
            }
        }

        /// <summary>A change leaves the earlier entry in the queue.</summary>
        public void OnDue(TimeSpan due, TimeSpan now)
        {
            if (due != _due)
                return;
            Schedule(_period > TimeSpan.Zero ? now + _period : null);
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }

        public void Execute() => callback(state);

        public void Dispose()
        {
            lock (owner._lock)
                (_isDisposed, _due) = (true, null);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Schedule(TimeSpan? due)
        {
            if ((_due = due) is { } at)
                owner._queue.Enqueue(this, at);
        }
    }
}
