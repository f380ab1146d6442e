namespace Konsul.Mesh.TestKit;

/// <summary>
/// Time that stands still until a test moves it. Timers fire inside <see cref="Advance"/>, in the order of their due times, on the caller's
/// thread. The timestamp frequency is deliberately odd, so that code which takes ticks for timestamps fails.
/// </summary>
public sealed class ManualTimeProvider : TimeProvider
{
    private readonly Lock _lock = new();
    private readonly List<ManualTimer> _timers = [];
    private DateTimeOffset _now;
    private TimeSpan _wallClockError;
    private int _created;

    public ManualTimeProvider(DateTimeOffset? start = null) => _now = start ?? new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public override long TimestampFrequency => 3_000_000;

    public override DateTimeOffset GetUtcNow()
    {
        lock (_lock)
        {
            return _now + _wallClockError;
        }
    }

    /// <summary>Sets the wall clock forward or back, as NTP or an operator does. Timestamps and timers are not affected.</summary>
    public void StepWallClock(TimeSpan by)
    {
        lock (_lock)
        {
            _wallClockError += by;
        }
    }

    public override long GetTimestamp()
    {
        lock (_lock)
        {
            return (long)((Int128)_now.UtcTicks * TimestampFrequency / TimeSpan.TicksPerSecond);
        }
    }

    /// <summary>How many timers wait. To wait for a particular one, use <see cref="FireAsync"/> or <see cref="ArmedAsync"/>.</summary>
    public int ArmedTimers
    {
        get
        {
            lock (_lock)
            {
                return _timers.Count(t => t.Due is not null);
            }
        }
    }

    /// <summary>How many timers were made so far; lets a test see that a loop that was woken has armed its next one.</summary>
    public int CreatedTimers => Volatile.Read(ref _created);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ManualTimer(this, callback, state);
        timer.Change(dueTime, period);
        Interlocked.Increment(ref _created);
        return timer;
    }

    public void SetUtcNow(DateTimeOffset now) => Advance(now - GetUtcNow());

    /// <summary>Skips ahead like a suspended process: a delay loop wakes once, not once per interval, so long spans are cheap.</summary>
    public void Jump(TimeSpan by)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        lock (_lock)
        {
            _now += by;
        }

        Advance(TimeSpan.Zero);
    }

    public void Advance(TimeSpan by)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        AdvanceTo(_now + by);
    }

    /// <summary>
    /// Waits until a timer of this length is armed, and advances to it, or to the last of several. Timers that are due before it fire too.
    /// Any timer of that length ends the wait, so give the intended one a length that no sweep or poll has.
    /// </summary>
    /// <param name="length">What the timer was last set to, or its period once it has fired.</param>
    /// <param name="count">How many such timers to wait for.</param>
    /// <param name="timeout">In real time; by default <see cref="Eventually.DefaultTimeout"/>.</param>
    /// <exception cref="TimeoutException">No such timer was armed; the message lists the others.</exception>
    public async Task FireAsync(TimeSpan length, int count = 1, TimeSpan? timeout = null)
    {
        var due = await ArmedAsync(length, count, timeout);
        AdvanceTo(due);
    }

    /// <summary>Waits as <see cref="FireAsync"/> does, but leaves the clock where it is.</summary>
    /// <returns>When the last of them is due.</returns>
    public async Task<DateTimeOffset> ArmedAsync(TimeSpan length, int count = 1, TimeSpan? timeout = null)
    {
        DateTimeOffset? due = null;
        var what = count == 1 ? $"a timer of {length} is armed" : $"{count} timers of {length} are armed";
        await Eventually.HoldsAsync(what, () => Task.FromResult(Look()), timeout);
        return due!.Value;

        string? Look()
        {
            lock (_lock)
            {
                var matching = _timers.Where(t => t.Due is not null && t.Length == length).ToList();
                due = matching.Max(t => t.Due);
                return matching.Count < count ? DescribeArmed() : null;
            }
        }
    }

    /// <summary>Advances the clock in steps until the condition holds, for a loop or a timer whose length the test cannot know.</summary>
    /// <param name="what">For the timeout message.</param>
    /// <param name="step">Must be short relative to timeouts that should not fire.</param>
    /// <param name="condition">Checked before each step.</param>
    public Task AdvanceUntilAsync(string what, TimeSpan step, Func<bool> condition) => Eventually.HoldsAsync(what, () =>
    {
        if (condition())
        {
            return Task.FromResult(true);
        }

        Advance(step);
        return Task.FromResult(false);
    });

    /// <summary>Fires each timer below <paramref name="length"/> as soon as it is armed, until the task ends. Other time stands still.</summary>
    public Task FireShortTimersUntilAsync(Task task, TimeSpan length) => Eventually.HoldsAsync("the task ends", () =>
    {
        DateTimeOffset? due;
        lock (_lock)
        {
            due = _timers.Where(t => t.Length < length).Min(t => t.Due);
        }

        if (due is { } next)
        {
            AdvanceTo(next);
        }

        return Task.FromResult(task.IsCompleted);
    });

    private void AdvanceTo(DateTimeOffset end)
    {
        while (TakeNextDue(end) is { } timer)
        {
            timer.Fire();
        }

        lock (_lock)
        {
            _now = end > _now ? end : _now;
        }
    }

    private string DescribeArmed()
    {
        var armed = _timers.Where(t => t.Due is not null).OrderBy(t => t.Due).Select(t => $"{t.Length} (due in {t.Due - _now})");
        return $"armed timers: {string.Join(", ", armed.DefaultIfEmpty("none"))}";
    }

    private ManualTimer? TakeNextDue(DateTimeOffset end)
    {
        lock (_lock)
        {
            var next = _timers.Where(t => t.Due <= end).MinBy(t => t.Due);
            if (next is not null)
            {
                _now = next.Due!.Value > _now ? next.Due.Value : _now;
                next.Due = next.Period > TimeSpan.Zero ? next.Due + next.Period : null;
                next.Length = next.Period;
            }

            return next;
        }
    }

    private sealed class ManualTimer(ManualTimeProvider time, TimerCallback callback, object? state) : ITimer
    {
        public DateTimeOffset? Due { get; set; }

        /// <summary>Of the wait that ends at <see cref="Due"/>.</summary>
        public TimeSpan Length { get; set; }

        public TimeSpan Period { get; private set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._lock)
            {
                Due = dueTime < TimeSpan.Zero ? null : time._now + dueTime;
                Length = dueTime;
                Period = period;
                if (!time._timers.Contains(this))
                {
                    time._timers.Add(this);
                }
            }

            return true;
        }

        public void Dispose()
        {
            lock (time._lock)
            {
                Due = null;
                time._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
