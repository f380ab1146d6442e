namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Rejects new connections while the process is over its memory limit, so that open ones survive. Also returns memory to the OS after a
/// peak.
/// </summary>
/// <param name="maxBytes">Bytes; <see cref="long.MaxValue"/> for no bound.</param>
/// <param name="memory">Of the process.</param>
/// <param name="pool">Trimmed now and then.</param>
public sealed class MemoryLimiter(long maxBytes, IProcessMemory memory, BlockPool pool)
{
    /// <summary>Connections after which it is looked again, should that be sooner than the next sweep.</summary>
    public const int CheckEvery = 64;

    /// <summary>Sweeps from one trim to the next, and the same above the bound. Giving back stops all requests for a full collection.</summary>
    public const int TrimEvery = 30;
    public const int TrimEveryAbove = 5;

    /// <summary>Bytes of buffers that nobody needs any more, which show that a peak is over.</summary>
    private const int Peak = 8 * 1024 * 1024;

    /// <summary>The same in connections that have gone, beyond half of all.</summary>
    private const int PeakOfConnections = 500;
    private int _mostConnections;
    private volatile bool _isReached;
    private uint _asked;
    private int _sweeps;

    /// <summary>Asked for each new connection.</summary>
    public bool Admits()
    {
        if (Interlocked.Increment(ref _asked) % CheckEvery == 0)
        {
            Check();
        }

        return !_isReached;
    }

    /// <summary>Once a second, never on an event loop.</summary>
    /// <param name="connections">Open now.</param>
    public void Sweep(int connections)
    {
        _mostConnections = Math.Max(_mostConnections, connections);
        if (++_sweeps >= (_isReached ? TrimEveryAbove : TrimEvery))
        {
            _sweeps = 0;
            if (pool.Trim() >= Peak || _mostConnections >= (2 * connections) + PeakOfConnections || _isReached)
            {
                _mostConnections = connections;
                memory.ReleaseUnused();
            }
        }

        Check();
    }

    private void Check() => _isReached = maxBytes != long.MaxValue && memory.PrivateBytes() > maxBytes;
}
