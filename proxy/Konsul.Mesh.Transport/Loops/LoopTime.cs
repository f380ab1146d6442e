using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>A time provider that wraps another clock and fires its timers on the loop. All timers share one alarm.</summary>
[SuppressMessage("Interoperability", "CA1416", Justification = "It needs an event loop, which only Linux can create.")]
internal sealed class LoopTime : TimeProvider, IThreadPoolWorkItem
{
    /// <summary>How late a timer may fire.</summary>
    private static readonly TimeSpan Precision = TimeSpan.FromMilliseconds(1);
    private readonly Lock _lock = new();
    private readonly TimerQueue _queue = new();
    private readonly EventLoop _loop;
    private readonly TimeProvider _inner;
    private readonly ITimer _alarm;
    private long _alarmAt = TimerQueue.Never;

    public LoopTime(EventLoop loop, TimeProvider inner)
    {
        (_loop, _inner) = (loop, inner);
        _alarm = ReferenceEquals(inner, System)
            ? new LoopAlarm(loop, this)
            : inner.CreateTimer(static t => ((LoopTime)t!).Ring(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public override long TimestampFrequency => _inner.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => _inner.LocalTimeZone;

    public override DateTimeOffset GetUtcNow() => _inner.GetUtcNow();

    public override long GetTimestamp() => _inner.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new LoopTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Runs on the loop when the alarm fires.</summary>
    public void Execute()
    {
        lock (_lock)
        {
            _alarmAt = TimerQueue.Never;
            var now = _inner.GetTimestamp();
            while (_queue.TryTake(now, out var timer))
            {
                // Not inline: the callback may be slow or set timers.
                _loop.Post(timer);
                if (timer.Period > 0)
                {
                    _queue.Set(timer, now + timer.Period);
                }
            }

            SetAlarm();
        }
    }

    internal void Set(LoopTimer timer, TimeSpan dueTime, TimeSpan period)
    {
        lock (_lock)
        {
            if (timer.IsDisposed)
            {
                dueTime = Timeout.InfiniteTimeSpan;
            }

            timer.Period = period > TimeSpan.Zero ? Ticks(period) : 0;
            _queue.Set(timer, dueTime < TimeSpan.Zero ? TimerQueue.Never : _inner.GetTimestamp() + Ticks(dueTime));
            SetAlarm();
        }
    }

    private void Ring() => _loop.Post(this);

    private void SetAlarm()
    {
        var next = _queue.Next();
        if (next >= _alarmAt)
        {
            // The alarm fires in time, or early if its timer was postponed. That is cheaper than rearming it on every change.
            return;
        }

        _alarmAt = next;
        long now;
        do
        {
            // A manual clock may advance between reading it and setting the alarm.
            now = _inner.GetTimestamp();
            _alarm.Change(_inner.GetElapsedTime(now, Math.Max(now, next)), Timeout.InfiniteTimeSpan);
        }
        while (_inner.GetElapsedTime(now) > Precision);
    }

    private long Ticks(TimeSpan time) => (long)Math.Ceiling(time.TotalSeconds * _inner.TimestampFrequency);
}
