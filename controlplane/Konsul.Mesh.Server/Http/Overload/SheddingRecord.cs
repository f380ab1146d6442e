namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>Counts the work that was held back, and remembers whether that went on for long enough to concern an operator.</summary>
internal sealed class SheddingRecord(OverloadMetrics metrics, TimeProvider time)
{
    /// <summary>A shorter episode is a burst, such as the reconnects after a restart.</summary>
    public static readonly TimeSpan Sustained = TimeSpan.FromSeconds(5);

    /// <summary>How long a sustained episode is reported after its end, and the time between two warnings.</summary>
    public static readonly TimeSpan Remembered = TimeSpan.FromMinutes(1);

    /// <summary>A longer pause ends an episode.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private long _episodeStart;
    private long? _shedAt;
    private long? _sustainedAt;
    private long? _warnedAt;

    /// <summary>Whether a sustained episode goes on or has ended lately.</summary>
    public bool IsRecent
    {
        get
        {
            lock (_lock)
                return IsWithin(_sustainedAt, Remembered);
        }
    }

    /// <returns>Whether a warning is due.</returns>
    public bool Add(ShedWork work, bool isRefused)
    {
        metrics.Shed(work, isRefused);
        lock (_lock)
        {
            var now = time.GetTimestamp();
            if (!IsWithin(_shedAt, MaxPause))
                _episodeStart = now;
            _shedAt = now;
            if (time.GetElapsedTime(_episodeStart, now) < Sustained)
                return false;

            _sustainedAt = now;
            if (IsWithin(_warnedAt, Remembered))
                return false;
            _warnedAt = now;
            return true;
        }
    }

    private bool IsWithin(long? timestamp, TimeSpan age) => timestamp is { } at && time.GetElapsedTime(at) < age;
}
