namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A socket or stream in which data can pile up. It notes its progress, and is measured only when memory must be freed.</summary>
public abstract class BufferHolder
{
    private volatile bool _hasProgressed;
    private bool _isTracked;

    internal TimeSpan StalledFor { get; private set; }

    /// <summary>Whether it may hold data now or later without being tracked again.</summary>
    private protected abstract bool MayHoldData { get; }

    /// <returns>The bytes that it holds.</returns>
    internal abstract int Measure();

    /// <summary>Fails the socket or stream and frees its data.</summary>
    /// <returns>False if that is not possible.</returns>
    internal abstract bool TryReset();

    /// <returns>Whether it is still tracked.</returns>
    internal bool Age(TimeSpan elapsed)
    {
        StalledFor = _hasProgressed ? TimeSpan.Zero : StalledFor + elapsed;
        _hasProgressed = false;
        if (MayHoldData)
        {
            return true;
        }

        // Data may have arrived just before the flag was cleared.
        Interlocked.Exchange(ref _isTracked, false);
        return MayHoldData && !Interlocked.Exchange(ref _isTracked, true);
    }

    private protected void MarkProgress() => _hasProgressed = true;

    private protected void Track(BufferBudget budget)
    {
        budget.Activity.Set();
        if (!_isTracked && !Interlocked.Exchange(ref _isTracked, true))
        {
            MarkProgress();
            budget.Holders.Add(this);
        }
    }
}
