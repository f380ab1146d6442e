namespace Konsul.Mesh.Net;

/// <summary>A delay that doubles with each consecutive failure, up to a limit.</summary>
public static class ExponentialBackoff
{
    /// <param name="failures">Counted from 1.</param>
    /// <param name="jitter">From 0 for half the delay to 1 for all of it. A random value avoids a thundering herd.</param>
    public static TimeSpan Delay(int failures, TimeSpan first, TimeSpan max, double jitter = 1) =>
        TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(first.Ticks, Math.Max(failures - 1, 0)), max.Ticks)) * (0.5 + (jitter / 2));
}
