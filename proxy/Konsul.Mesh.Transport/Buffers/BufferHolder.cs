namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A socket or stream in which data can pile up. <see cref="BufferHolders"/> samples it for as long as it holds any.</summary>
public abstract class BufferHolder
{
    private volatile bool _hasProgressed;
    private bool _isTracked;

    internal int SampledBytes { get; private set; }

    internal TimeSpan StalledFor { get; private set; }

    /// <summary>Fails the socket or stream and frees its data.</summary>
    /// <returns>False if that is not possible.</returns>
    internal abstract bool TryReset();

    /// <returns>Whether it is still tracked.</returns>
    internal bool Sample(TimeSpan elapsed)
    {
        SampledBytes = Measure();
        (StalledFor, _hasProgressed) = (_hasProgressed ? TimeSpan.Zero : StalledFor + elapsed, false);
        if (SampledBytes > 0 || StalledFor < TimeSpan.FromSeconds(1))
        {
            return true;
        }

        Volatile.Write(ref _isTracked, false);
        return false;
    }

    /// <returns>The bytes that it holds.</returns>
    private protected abstract int Measure();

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
