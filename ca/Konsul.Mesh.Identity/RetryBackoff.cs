using Konsul.Mesh.Model;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Identity;

/// <summary>
/// Exponential backoff from 1 s to 60 s, with 50% jitter to avoid a thundering herd. Capped at a quarter of the leaf's remaining lifetime,
/// so that a short-lived leaf gets several attempts.
/// </summary>
internal static class RetryBackoff
{
    public static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(60);
    /// <summary>The limit once the leaf has expired, when every second of backoff is a second of outage.</summary>
    private static readonly TimeSpan LongestWhenExpired = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Floor = TimeSpan.FromMilliseconds(100);

    /// <param name="failures">Failures in a row, at least 1.</param>
    /// <param name="remaining">The current leaf's remaining lifetime; null before the first.</param>
    public static TimeSpan After(int failures, TimeSpan? remaining, IRandom random)
    {
        var longest = remaining <= TimeSpan.Zero ? LongestWhenExpired : Longest;
        var delay = ExponentialBackoff.Delay(failures, Shortest, longest, random.NextDouble());
        if (remaining > TimeSpan.Zero && remaining / 4 < delay)
        {
            delay = remaining.Value / 4;
        }

        return delay > Floor ? delay : Floor;
    }
}
