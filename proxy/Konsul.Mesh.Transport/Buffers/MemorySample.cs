namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The counters from which <see cref="MemoryPressure"/> finds a level. Sizes are in bytes.</summary>
/// <param name="Limit">The memory limit of the process; 0 for none.</param>
/// <param name="Other">What the process uses apart from buffers: its configuration, its connections and garbage.</param>
internal readonly record struct MemorySample(long Limit, long Other)
{
    /// <summary>Pooled blocks and kernel socket buffers.</summary>
    public long Held { get; init; }

    /// <summary>Flow-control credit that peers have not used yet.</summary>
    public long Credit { get; init; }

    /// <summary>What TLS transfers and HTTP/2 uploads may take at any moment.</summary>
    public long Reserved { get; init; }

    /// <summary>Set aside for work that has just started, until its real usage shows.</summary>
    public long Expected { get; init; }

    /// <summary>The requests in progress. Idle ones, such as event streams, hold no buffers, but enough of them end the process.</summary>
    public int Requests { get; init; }
}
