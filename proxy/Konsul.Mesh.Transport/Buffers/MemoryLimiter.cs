namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Rejects new connections while the process is over its memory limit, so that open ones survive. Also returns memory to the OS after a
/// peak.
/// </summary>
/// <param name="maxBytes">Bytes; <see cref="long.MaxValue"/> for no bound.</param>
public sealed class MemoryLimiter(long maxBytes, Collector collector, BlockPool pool)
{
    /// <summary>The number of new connections that triggers a memory check between sweeps.</summary>
    public const int CheckEvery = 64;

    /// <summary>Sweeps for which a block must stay unused before it counts as unneeded.</summary>
    public const int TrimEvery = 2;

    /// <summary>The fewest seconds since the last collection, below and above the limit.</summary>
    public const int ReleaseEvery = 10;
    public const int ReleaseEveryAbove = 5;

    /// <summary>The unused buffer bytes that mark the end of a peak. They must also be at least an eighth of all memory.</summary>
    private const int Peak = 4 * 1024 * 1024;

    /// <summary>Bytes above the lowest usage so far that a release may leave without another one following.</summary>
    private const int FollowUpAbove = 16 * 1024 * 1024;

    /// <summary>A peak has ended when it exceeded twice the current connection count by this many.</summary>
    private const int PeakOfConnections = 500;
    private int _mostConnections;
    private volatile bool _isReached;
    private uint _admissionCount;
    private uint _sweeps;
    private long _leastBytes = long.MaxValue;

    /// <summary>The idle upstream connections and streams of a peak close seconds after it, so one more release may be needed.</summary>
    private bool _isFollowUpDue;

    /// <summary>Called for each new connection.</summary>
    public bool Admits()
    {
        if (Interlocked.Increment(ref _admissionCount) % CheckEvery == 0)
        {
            Check();
        }

        return !_isReached;
    }

    /// <summary>Once a second, never on an event loop.</summary>
    public void Sweep(int connections)
    {
        _mostConnections = Math.Max(_mostConnections, connections);
        _leastBytes = Math.Min(_leastBytes, collector.PrivateBytes());
        var isDue = _isReached || _isFollowUpDue;
        var minInterval = TimeSpan.FromSeconds(isDue ? ReleaseEveryAbove : ReleaseEvery);
        var isWindowOver = ++_sweeps % TrimEvery == 0;
        var isWanted = isDue || (isWindowOver && IsPeakOver(connections));
        if (isWanted && collector.TryCollect(minGrowth: 0, minInterval))
        {
            _mostConnections = connections;
            _isFollowUpDue = !isDue && collector.PrivateBytes() - _leastBytes >= FollowUpAbove;
        }
        else if (isWindowOver)
        {
            pool.RestartUsageWindow();
        }

        Check();
    }

    private bool IsPeakOver(int connections) =>
        _mostConnections >= (2 * connections) + PeakOfConnections
        || (pool.UnneededBytes is var unneeded && unneeded >= Peak && unneeded >= collector.PrivateBytes() / 8);

    private void Check() => _isReached = maxBytes != long.MaxValue && collector.PrivateBytes() > maxBytes;
}
