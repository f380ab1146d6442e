namespace Konsul.Mesh.Server.Scheduling;

/// <summary>Makes the server's periodic work fall on the same instants, so that an idle server wakes once for all of it.</summary>
internal static class TimerCoalescing
{
    /// <summary>Shorter pauses space out work that is under way, and are kept as they are.</summary>
    private static readonly TimeSpan ShortestAligned = TimeSpan.FromMilliseconds(500);

    /// <summary>A timer can fire a few milliseconds early, which must not cause a second round at once.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    /// <summary>The time until the monotonic clock reaches the next multiple of the interval, and at most one interval.</summary>
    public static TimeSpan UntilNextRound(this TimeProvider time, TimeSpan interval)
    {
        if (interval < ShortestAligned)
            return interval;

        var now = time.GetElapsedTime(0, time.GetTimestamp());
        var left = interval - TimeSpan.FromTicks(now.Ticks % interval.Ticks);
        var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
        return roundedUp < ShortestPause || roundedUp > interval ? interval : roundedUp;
    }
}
