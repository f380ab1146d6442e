namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Sums what a shortage of memory has lately cost. It is sampled once a second, from one thread at a time.</summary>
internal sealed class ShortageDetector(long limitBytes)
{
    /// <summary>The totals of dropped work at the samples within the window, the oldest first.</summary>
    private readonly Queue<long> _totals = new([0]);

    /// <summary>Null while there is no shortage. Any thread may read it.</summary>
    public MemoryShortage? Current { get; private set; }

    /// <param name="totalDropped">The requests and connections that were refused or reset since the start.</param>
    public void Sample(long totalDropped)
    {
        var dropped = totalDropped - _totals.Peek();
        _totals.Enqueue(totalDropped);
        if (_totals.Count > MemoryShortage.Window.TotalSeconds)
        {
            _totals.Dequeue();
        }

        Current = dropped > 0 ? new MemoryShortage(limitBytes, dropped) : null;
    }
}
