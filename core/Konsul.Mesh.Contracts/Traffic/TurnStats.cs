namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The latency of TCP connections. A turn is the time from a client's last bytes to the server's next ones.</summary>
public sealed record TurnStats
{
    /// <summary>This counts the turns that have ended.</summary>
    public long Count { get; set; }

    /// <summary>Half of the turns took at most this many milliseconds. It is null if none has ended.</summary>
    public double? P50Ms { get; set; }

    /// <summary>95% of the turns took at most this many milliseconds. It is null if none has ended.</summary>
    public double? P95Ms { get; set; }

    /// <summary>99% of the turns took at most this many milliseconds. It is null if none has ended.</summary>
    public double? P99Ms { get; set; }

    /// <summary>This counts the connections whose client is waiting for the server.</summary>
    public long Waiting { get; set; }

    /// <summary>This is the longest of those waits, in milliseconds.</summary>
    public long OldestWaitMs { get; set; }
}
