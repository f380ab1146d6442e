namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>This proxy's view of one rate limit key's budget. Thread-safe.</summary>
internal abstract class KeyBudget(LimitState limit)
{
    private Gcra _own;
    private double _keptUntil;
    private float _usedInStore;
    private long _refused;
    private double _lastRefused = double.NegativeInfinity;
    private ActiveKey _key = null!;

    protected Lock Gate { get; } = new();

    protected LimitState Limit => limit;

    /// <summary>Whether the object outlives its current requests, so that it could use a lease.</summary>
    protected bool IsSeated => _key.Seat is not null;

    /// <summary>The number of rejected requests.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>What is left of it when it is put to rest.</summary>
    public RestingBucket Bucket
    {
        get
        {
            lock (Gate)
            {
                return new RestingBucket(_own, _keptUntil, _usedInStore, int.CreateSaturating(Refused));
            }
        }
    }

    /// <summary>Called once, before any other member.</summary>
    public void Wake(ActiveKey key, RestingBucket bucket)
    {
        _key = key;
        (_own, _keptUntil, _usedInStore, _refused) = (bucket.Own, bucket.KeptUntil, bucket.UsedInStore, bucket.Refused);
    }

    public abstract ValueTask<RateLimitResult> TakeAsync(double units);

    /// <summary>Whether it has leased units, awaits some or is backing off, all of which would be lost at rest.</summary>
    public virtual bool HoldsLease(double now) => false;

    public bool WasRefusedWithin(double seconds, double now) => now - Volatile.Read(ref _lastRefused) <= seconds;

    /// <summary>Returns the units of a request that passed here, but was rejected by another limit.</summary>
    /// <remarks>The key may have rested since, and so have another object now.</remarks>
    public ValueTask RefundAsync(RateLimitResult charge, double units) => limit.RefundAsync(_key, charge, units);

    /// <summary>The part of <see cref="RefundAsync"/> that runs on the key's current object.</summary>
    public virtual ValueTask GiveBackAsync(RateLimitResult charge, double units)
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
        Volatile.Write(ref _lastRefused, now);
    }

    /// <summary>Under the lock.</summary>
    protected void Remember(BudgetGrant grant, double asked) => (_keptUntil, _usedInStore) = (asked + grant.Kept, (float)grant.Used);

    /// <summary>The first request after a change of mode says what the key has used. See <see cref="BucketHandover"/>.</summary>
    protected BudgetRequest RequestFor(string key, double least, double most, double now)
    {
        var request = limit.Model.Request(key, least, most);
        if (now >= limit.SeedsStoreUntil)
        {
            return request;
        }

        lock (Gate)
        {
            return _keptUntil > 0 ? request : request with { UsedAtLeast = _own.Used(limit.Model.Budget, now) };
        }
    }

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
