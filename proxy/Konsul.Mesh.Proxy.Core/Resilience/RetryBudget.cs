using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Limits concurrent retries to 20 % of a cluster's active requests, with a minimum of three. Lock-free.</summary>
/// <remarks>
/// The budget is for retries that add load to a failing service. When one endpoint fails, its requests need a retry all at once, and that
/// only moves their load. So a retry is exempt if it goes to an untried endpoint that <see cref="IsHealthy"/>, and also if its request was
/// never processed or its endpoint is unreachable.
/// </remarks>
internal sealed class RetryBudget
{
    private const double Share = 0.2;
    private const int Floor = 3;
    private int _retries;

    /// <summary>
    /// Whether less than the budget's share of an endpoint's recent attempts asked for a retry. If that holds for all endpoints, retries
    /// stay within that share by themselves. If the service fails as a whole, it soon holds for none.
    /// </summary>
    public static bool IsHealthy(EndpointLoad endpoint) => endpoint.RetriableFailureRate < Share;

    /// <summary>Acquires a retry slot. Call <see cref="Return"/> when the attempt ends.</summary>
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
