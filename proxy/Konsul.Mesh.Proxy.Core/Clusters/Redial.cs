namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Whether a call that has tried every endpoint in vain dials one again. One lost handshake must not fail a call, but a service that is
/// down must not cost each call several dials, let alone several connect timeouts.
/// </summary>
internal static class Redial
{
    private static readonly TimeSpan Recent = TimeSpan.FromSeconds(1);

    /// <param name="failed">The endpoint of the last attempt, which could not connect.</param>
    /// <param name="attemptStarted">The timestamp at which that attempt began.</param>
    /// <param name="isAskedFor">Whether the route sets a number of retries, which then applies to a service that is down too.</param>
    public static bool IsWorthwhile(EndpointState failed, long attemptStarted, bool isAskedFor, TimeProvider time)
    {
        var hasFailedQuickly = time.GetElapsedTime(attemptStarted) < failed.Target.ConnectTimeout / 2;
        var hasWorkedUntilNow = time.GetElapsedTime(failed.Health.FailingSince) < Recent;
        return hasFailedQuickly && (hasWorkedUntilNow || (isAskedFor && failed.Health.ConnectFailures > 0));
    }
}
