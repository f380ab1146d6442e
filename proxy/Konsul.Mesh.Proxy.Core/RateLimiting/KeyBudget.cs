namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>What one key value may still do, as this proxy knows it. Asked by many threads.</summary>
/// <param name="limit">What the budget is part of.</param>
internal abstract class KeyBudget(LimitState limit)
{
    private Gcra _own;
    private double _keptUntil;
    private long _refused;

    protected Lock Gate { get; } = new();

    protected LimitState Limit => limit;

    /// <summary>Requests that did not pass.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>When the last of them came, seconds.</summary>
    public double LastRefused { get; private set; }

    public abstract ValueTask<RateLimitResult> TakeAsync(double units);

    /// <summary>Whether a new one would behave the same. Not before the store has forgotten it too: else whoever makes up keys would fill the store, where nobody
    /// counts them.</summary>
    public virtual bool IsIdle(double now)
    {
        lock (Gate)
        {
            return _own.IsFull(now) && _keptUntil <= now;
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
            return new RateLimitResult(_own.Take(budget, units, limit.Now));
        }
    }

    /// <summary>While the store is out of reach.</summary>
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
