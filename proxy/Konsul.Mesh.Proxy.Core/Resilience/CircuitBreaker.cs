using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>
/// Limits the active requests, pending requests, retries and connections of one cluster. Every successful Try must be paired with its End.
/// </summary>
internal sealed class CircuitBreaker(UpstreamSeries metrics, TimeProvider time)
{
    private readonly RetryBudget _retries = new();
    private volatile CircuitLimits _limits = CircuitLimits.None;
    private volatile AdaptiveConcurrencyLimit? _adaptive;
    private int _requests;
    private int _waiting;
    private int _connections;

    public CircuitLimits Limits
    {
        get => _limits;
        set
        {
            _limits = value;
            _adaptive = value.AdaptiveConcurrency ? _adaptive ?? new AdaptiveConcurrencyLimit(time.TimestampFrequency) : null;
        }
    }

    public UpstreamSeries Metrics => metrics;

    public int Requests => Volatile.Read(ref _requests);

    public int Waiting => Volatile.Read(ref _waiting);

    public int Connections => Volatile.Read(ref _connections);

    /// <summary>For one request, with all its attempts.</summary>
    public bool TryRequest() => TryAdd(ref _requests, _limits.MaxConcurrentRequests);

    public void EndRequest() => Interlocked.Decrement(ref _requests);

    /// <summary>For one retry or hedged attempt, within the <see cref="RetryBudget"/>.</summary>
    public bool TryRetry() => _retries.TryTake(Requests);

    public void EndRetry() => _retries.Return();

    /// <summary>For one request until its response headers, within the <see cref="AdaptiveConcurrencyLimit"/> if there is one.</summary>
    /// <returns>Null if the request is refused.</returns>
    public ConcurrencyPermit? TryAdmit()
    {
        if (_adaptive is not { } adaptive)
        {
            return default(ConcurrencyPermit);
        }

        var permit = adaptive.TryAdmit(time.GetTimestamp());
        if (permit is null)
        {
            metrics.Overflows.Inc();
        }

        return permit;
    }

    /// <summary>For a connection that serves one client: TCP or an upgrade. Requests share a few connections, which are not counted.</summary>
    public bool TryConnection() => TryAdd(ref _connections, _limits.MaxConnections);

    public void EndConnection() => Interlocked.Decrement(ref _connections);

    /// <summary>For a request that has to wait until a connection is open.</summary>
    public bool TryWait()
    {
        if (!TryAdd(ref _waiting, _limits.MaxPendingRequests))
        {
            return false;
        }

        metrics.Pending.Inc();
        return true;
    }

    public void EndWait()
    {
        metrics.Pending.Dec();
        Interlocked.Decrement(ref _waiting);
    }

    private bool TryAdd(ref int count, int? most)
    {
        if (Interlocked.Increment(ref count) <= (most ?? int.MaxValue))
        {
            return true;
        }

        Interlocked.Decrement(ref count);
        metrics.Overflows.Inc();
        return false;
    }
}
