namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A budget that queries the store for each request, except while an earlier rejection is cached.</summary>
internal sealed class ExactBudget(LimitState limit, IBudgetStore store, string key) : KeyBudget(limit)
{
    /// <summary>The maximum seconds to cache a rejection, because the budget may be reset early.</summary>
    private const double MaxRejectionCacheSeconds = 1;
    private double _nextQueryAt;
    private double _opensAt;
    private double _closedFor;

    public override async ValueTask GiveBackAsync(RateLimitResult charge, double units)
    {
        if (charge.Local is not null)
        {
            await base.GiveBackAsync(charge, units);
            return;
        }

        await store.TakeAsync(Limit.Model.Refund(key, units));
        lock (Gate)
        {
            _nextQueryAt = 0;
        }
    }

    public override async ValueTask<RateLimitResult> TakeAsync(double units)
    {
        units = Math.Min(units, Limit.Model.Budget.Burst);
        var asked = Limit.Now;
        lock (Gate)
        {
            if (asked < _nextQueryAt && units >= _closedFor)
            {
                return new RateLimitResult(_opensAt - asked);
            }
        }

        if (await store.TakeAsync(RequestFor(key, units, units, asked)) is not { } grant)
        {
            return TakeWithoutStore(units);
        }

        lock (Gate)
        {
            Remember(grant, asked);
            if (grant.Units >= units)
            {
                return new RateLimitResult { Payer = this };
            }

            (_nextQueryAt, _opensAt, _closedFor) = (asked + Math.Min(grant.Wait, MaxRejectionCacheSeconds), asked + grant.Wait, units);
        }

        return new RateLimitResult(grant.Wait);
    }
}
