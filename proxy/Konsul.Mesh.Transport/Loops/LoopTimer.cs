namespace Konsul.Mesh.Transport.Loops;

/// <summary>A timer of a <see cref="LoopTime"/>, which guards what it holds.</summary>
internal sealed class LoopTimer(LoopTime? time, TimerCallback callback, object? state) : ITimer, IThreadPoolWorkItem
{
    /// <summary>Timestamp.</summary>
    public long Due { get; set; } = TimerQueue.Never;

    /// <summary>Its place in the queue while it is set.</summary>
    public int Index { get; set; }

    /// <summary>Timestamps from one time to the next; 0 for once.</summary>
    public long Period { get; set; }

    /// <summary>It fires no more, whoever sets it.</summary>
    public bool IsDisposed { get; private set; }

    public void Execute()
    {
        if (!IsDisposed)
        {
            LoopStallMonitor.GoOnWith(callback);
            callback(state);
        }
    }

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        time?.Set(this, dueTime, period);
        return !IsDisposed;
    }

    public void Dispose()
    {
        IsDisposed = true;
        Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }
}
