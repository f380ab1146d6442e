namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A rate limit budget that this proxy enforces alone: all of a local limit, or its share of any other.</summary>
internal sealed class LocalBudget(LimitState limit) : KeyBudget(limit)
{
    public override ValueTask<RateLimitResult> TakeAsync(double units)
    {
        var model = Limit.Model;
        if (model.Mode == LimitMode.Local)
        {
            return new(TakeOwn(model.Budget, units));
        }

        Limit.Series.WithoutStore.Inc();
        return new(TakeOwn(model.Share, units));
    }
}
