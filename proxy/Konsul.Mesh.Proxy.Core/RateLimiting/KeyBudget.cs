namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>This proxy's view of one rate limit key's budget. Thread-safe.</summary>
internal abstract class KeyBudget(LimitState limit)
{
    private Gcra _own;
    private double _keptUntil;
    private long _refused;

    protected Lock Gate { get; } = new();

    protected LimitState Limit => limit;

    /// <summary>The number of rejected requests.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>The time of the last rejection, in seconds.</summary>
    public double LastRefused { get; private set; }

    public abstract ValueTask<RateLimitResult> TakeAsync(double units);

    /// <summary>
    /// Whether the budget equals a new one and can be evicted. Its key must have expired in the store too, or a client that invents keys
    /// could fill the store, which has no key limit.
    /// </summary>
    public virtual bool IsIdle(double now)
    {
        lock (Gate)
        {
            return _own.IsFull(now) && _keptUntil <= now;
        }
    }

    /// <summary>Returns the units of a request that passed here, but was rejected by another limit.</summary>
    public virtual ValueTask RefundAsync(RateLimitResult charge, double units)
    {
        lock (Gate)
        {
            _own.Refund(charge.Local!.Value, units);
            return default;
        }
    }

    public void CountRefusal(double now)
    {
        Interlocked.Increment(ref _refused);
        LastRefused = now;
    }

    /// <summary>Under the lock.</summary>
    protected void Remember(BudgetGrant grant, double asked) => _keptUntil = asked + grant.Kept;

    protected RateLimitResult TakeOwn(Budget budget, double units)
    {
        lock (Gate)
        {
            return new RateLimitResult(_own.Take(budget, units, limit.Now)) { Payer = this, Local = budget };
        }
    }

    /// <summary>The fallback while the store is unreachable.</summary>
    protected RateLimitResult TakeWithoutStore(double units)
    {
        limit.Series.WithoutStore.Inc();
        return limit.Model.OnStoreFailure switch
        {
            StoreFailure.Open => RateLimitResult.Passed,
            StoreFailure.Closed => RateLimitResult.Unknown,
            _ => TakeOwn(limit.Model.Share, units),
        };
    }
}
