using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A socket or stream in which data can pile up. <see cref="BufferHolders"/> samples it for as long as it holds any.</summary>
public abstract class BufferHolder
{
    private static readonly TimeSpan WakingTime = TimeSpan.FromSeconds(1);

    private volatile bool _hasProgressed;
    private bool _isTracked;
    private bool _isShedPending;
    private TimeSpan _trackedFor;

    internal int SampledBytes { get; private set; }

    internal TimeSpan StalledFor { get; private set; }

    /// <summary>Whether it is idle, or has only just begun a transfer.</summary>
    private protected bool IsWaking => _trackedFor < WakingTime;

    /// <summary>Fails the socket or stream and frees its data.</summary>
    /// <returns>False if that is not possible.</returns>
    internal abstract bool TryReset();

    /// <returns>Whether it is still tracked.</returns>
    internal bool Sample(TimeSpan elapsed)
    {
        SampledBytes = Measure();
        _trackedFor += elapsed;
        (StalledFor, _hasProgressed) = (_hasProgressed ? TimeSpan.Zero : StalledFor + elapsed, false);
        if (SampledBytes > 0 || StalledFor < TimeSpan.FromSeconds(1))
        {
            return true;
        }

        _trackedFor = TimeSpan.Zero;
        OnIdle();
        Volatile.Write(ref _isTracked, false);
        return false;
    }

    /// <returns>The bytes that it holds.</returns>
    private protected abstract int Measure();

    /// <summary>Called when it has been empty and unused for a second.</summary>
    private protected virtual void OnIdle()
    {
        // Only sockets keep state for a transfer.
    }

    /// <summary>
    /// Resets it if memory is still out once the current callback has returned. Idle connections reserve no buffers, and thousands that wake
    /// together would end the process before the monitor's next sample.
    /// </summary>
    private protected void ShedSoon(BufferBudget budget)
    {
        if (Interlocked.Exchange(ref _isShedPending, true))
        {
            return;
        }

        if (EventLoop.Current is { } loop)
        {
            loop.Schedule(Shed, null);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(Shed, null);
        }

        void Shed(object? state)
        {
            if (budget.IsOverdrawn || budget.IsCritical)
            {
                budget.Holders.TryReset(this);
            }

            Volatile.Write(ref _isShedPending, false);
        }
    }

    private protected void MarkProgress() => _hasProgressed = true;

    private protected void Track(BufferBudget budget)
    {
        if (!_isTracked && !Interlocked.Exchange(ref _isTracked, true))
        {
            MarkProgress();
            budget.Holders.Add(this);
            budget.Activity.Set();
        }
    }
}
