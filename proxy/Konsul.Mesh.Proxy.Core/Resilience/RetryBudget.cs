namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>
/// Bounds what retries add to a cluster that is in trouble: at any moment at most a fifth of its requests are retries, but always up to three.
/// Attempts of which nothing was done do not count. Shared by all threads without a lock.
/// </summary>
internal sealed class RetryBudget
{
    private const double Share = 0.2;
    private const int Floor = 3;
    private int _retries;

    /// <summary>Takes a place for one retry; <see cref="Return"/> gives it back when the attempt has ended.</summary>
    public bool TryTake(int activeRequests)
    {
        if (Interlocked.Increment(ref _retries) <= Math.Max(Floor, Share * activeRequests))
        {
            return true;
        }

        Interlocked.Decrement(ref _retries);
        return false;
    }

    public void Return() => Interlocked.Decrement(ref _retries);
}
