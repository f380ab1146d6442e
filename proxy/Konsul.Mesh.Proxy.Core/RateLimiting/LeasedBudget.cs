namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A shared budget that leases units in advance, so that almost all requests are decided locally.</summary>
internal sealed class LeasedBudget(LimitState limit, IBudgetStore store, string key) : KeyBudget(limit)
{
    /// <summary>Other requests may consume a lease first. A request is rejected after this many attempts.</summary>
    private const int MaxRounds = 5;

    /// <summary>The backoff after a store failure, in seconds.</summary>
    private const double Pause = 0.025;
    private readonly LeasedUnits _held = new(limit.Model.Budget);
    private Task? _leaseRequest;
    private double _waiting;
    private double _lostUntil;

    public override ValueTask<RateLimitResult> TakeAsync(double units)
    {
        units = Math.Min(units, Limit.Model.Budget.Burst);
        lock (Gate)
        {
            var now = Limit.Now;
            _held.Demand(units);
            if (Decide(units, now) is { } verdict)
            {
                if (_leaseRequest is null && _lostUntil <= now && IsSeated && _held.IsLow(now))
                {
                    RequestLease(now);
                }

                return new ValueTask<RateLimitResult>(verdict);
            }
        }

        return WaitAsync(units);
    }

    public override async ValueTask GiveBackAsync(RateLimitResult charge, double units)
    {
        if (charge.Local is not null)
        {
            await base.GiveBackAsync(charge, units);
            return;
        }

        // Units that returned to a lease would expire with it.
        await store.TakeAsync(Limit.Model.Refund(key, units));
        lock (Gate)
        {
            _held.Reopen();
        }
    }

    public override bool HoldsLease(double now)
    {
        lock (Gate)
        {
            return _leaseRequest is not null || _held.ClosedFor(now) > 0 || _held.TryTake(double.Epsilon, now);
        }
    }

    /// <summary>Called under the lock. Returns null if a new lease is needed first.</summary>
    private RateLimitResult? Decide(double units, double now) =>
        _held.TryTake(units, now) ? new RateLimitResult { Payer = this }
        : _held.ClosedFor(now) is > 0 and var wait ? new RateLimitResult(wait)
        : now < _lostUntil ? TakeWithoutStore(units)
        : null;

    private async ValueTask<RateLimitResult> WaitAsync(double units)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            Task answered;
            lock (Gate)
            {
                var now = Limit.Now;
                if (Decide(units, now) is { } verdict)
                {
                    return verdict;
                }

                _waiting += units;
                answered = _leaseRequest ?? RequestLease(now);
            }

            await answered;
        }

        return new RateLimitResult(LeasedUnits.Lifetime);
    }

    /// <summary>Requests a lease. Called under the lock, with at most one in flight.</summary>
    private Task RequestLease(double now)
    {
        // Without a seat, units beyond those of the waiting requests would be dropped with this object.
        var wanted = IsSeated ? _held.Wanted(_waiting, now) : Math.Ceiling(Math.Max(1, _waiting));
        _waiting = 0;
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _leaseRequest = answered.Task;
        _ = RequestLeaseAsync(wanted, now, answered);
        return answered.Task;
    }

    private async Task RequestLeaseAsync(double wanted, double now, TaskCompletionSource answered)
    {
        var grant = await store.TakeAsync(RequestFor(key, 1, wanted, now));
        lock (Gate)
        {
            _leaseRequest = null;
            if (grant is { } given)
            {
                _held.Add(given, wanted, now, Limit.Now);
                Remember(given, now);
                Limit.Series.Leased.Observe(given.Units);
            }
            else
            {
                _lostUntil = Limit.Now + Pause;
            }
        }

        answered.SetResult();
    }
}
