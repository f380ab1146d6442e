namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A rate limit budget that this proxy enforces alone.</summary>
internal sealed class LocalBudget(LimitState limit) : KeyBudget(limit)
{
    public override ValueTask<RateLimitResult> TakeAsync(double units)
    {
        if (Limit.Model.Mode != LimitMode.Local)
        {
            // It should be shared, and there is nowhere to share it.
            Limit.Series.WithoutStore.Inc();
        }

        return new ValueTask<RateLimitResult>(TakeOwn(Limit.Model.Budget, units));
    }
}
