using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Another clock, whose timers post their callbacks to a loop. Unlike with <see cref="LoopTime"/>, each timer is one of that clock's own,
/// so a simulated clock sees what waits for it.
/// </summary>
[SuppressMessage("Interoperability", "CA1416", Justification = "It needs an event loop, which only Linux can create.")]
internal sealed class PostingTime(EventLoop loop, TimeProvider inner) : TimeProvider
{
    public override long TimestampFrequency => inner.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => inner.LocalTimeZone;

    public override DateTimeOffset GetUtcNow() => inner.GetUtcNow();

    public override long GetTimestamp() => inner.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new PostingTimer(loop, inner, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class PostingTimer : ITimer, IThreadPoolWorkItem
    {
        private readonly TimerCallback _callback;
        private readonly object? _state;
        private readonly ITimer _alarm;
        private volatile bool _isDisposed;

        public PostingTimer(EventLoop loop, TimeProvider time, TimerCallback callback, object? state)
        {
            _callback = callback;
            _state = state;
            _alarm = time.CreateTimer(_ => loop.Post(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public void Execute()
        {
            if (!_isDisposed)
            {
                _callback(_state);
            }
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => !_isDisposed && _alarm.Change(dueTime, period);

        public void Dispose()
        {
            _isDisposed = true;
            _alarm.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
