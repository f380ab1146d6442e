using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Exponential backoff with full jitter, which spreads out the retries of many callers.</summary>
internal static class BackOff
{
    /// <param name="retry">1 for the first.</param>
    /// <param name="jitter">In [0, 1).</param>
    public static TimeSpan Before(int retry, double jitter) =>
        jitter * ExponentialBackoff.Delay(retry, first: TimeSpan.FromMilliseconds(25), max: TimeSpan.FromMilliseconds(250));

    /// <summary>At least <paramref name="minimum"/>, and at most ten times as long.</summary>
    public static TimeSpan AtLeast(TimeSpan minimum, int retry, double jitter) =>
        minimum + (jitter * ExponentialBackoff.Delay(retry, first: minimum / 2, max: minimum * 9));
}
