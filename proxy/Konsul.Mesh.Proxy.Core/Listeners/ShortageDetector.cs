namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Tells a shortage of memory from the brief waits of any burst. It is sampled once a second, from one thread at a time.</summary>
internal sealed class ShortageDetector(long limitBytes)
{
    /// <summary>The totals of dropped work at the samples within the window, the oldest first.</summary>
    private readonly Queue<long> _totals = new([0]);
    private bool _wasWaiting;

    /// <summary>Null while there is no shortage. Any thread may read it.</summary>
    public MemoryShortage? Current { get; private set; }

    /// <param name="waiting">The requests and connections that wait for memory now.</param>
    /// <param name="totalDropped">Those that were refused or reset since the start.</param>
    public void Sample(int waiting, long totalDropped)
    {
        var dropped = totalDropped - _totals.Peek();
        _totals.Enqueue(totalDropped);
        if (_totals.Count > MemoryShortage.Window.TotalSeconds)
        {
            _totals.Dequeue();
        }

        var keepsWaiting = _wasWaiting && waiting > 0;
        _wasWaiting = waiting > 0;
        Current = keepsWaiting || dropped > 0 ? new MemoryShortage(limitBytes, waiting, dropped) : null;
    }
}
