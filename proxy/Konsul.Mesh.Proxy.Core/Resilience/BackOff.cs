using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Exponential backoff with full jitter, which spreads out the retries of many callers.</summary>
internal static class BackOff
{
    /// <param name="retry">1 for the first.</param>
    /// <param name="jitter">In [0, 1).</param>
    public static TimeSpan Before(int retry, double jitter) =>
        jitter * ExponentialBackoff.Delay(retry, first: TimeSpan.FromMilliseconds(25), max: TimeSpan.FromMilliseconds(250));
}
