namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// A budget kept by the generic cell rate algorithm (ITU-T I.371): one number, the time at which it will be full again. Pure; times in seconds.
/// </summary>
internal struct Gcra
{
    /// <summary>The floating-point tolerance, as a fraction of one unit's interval.</summary>
    private const double Rounding = 1e-6;
    private double _fullAt;

    /// <summary>A budget of which so many units are used, or all of it.</summary>
    public static Gcra With(double used, Budget budget, double now) =>
        used > 0 ? new() { _fullAt = now + (Math.Min(used, budget.Burst) / budget.PerSecond) } : default;

    public readonly double Used(Budget budget, double now) => Math.Max(0, _fullAt - now) * budget.PerSecond;

    public readonly bool IsFull(double now) => _fullAt <= now;

    public void Refund(Budget budget, double units) => _fullAt -= Math.Min(units, budget.MaxCost) / budget.PerSecond;

    /// <summary>A request that is larger than the burst passes when the budget is full, or it never could.</summary>
    /// <returns>Zero if the units were taken, otherwise the seconds until they are available.</returns>
    public double Take(Budget budget, double units, double now)
    {
        var each = 1 / budget.PerSecond;
        var begin = Math.Max(_fullAt, now);
        var needed = Math.Min(units, budget.Burst);
        var wait = begin + (needed * each) - (budget.Burst * each) - now;
        if (wait > each * Rounding)
        {
            return wait;
        }

        _fullAt = begin + (Math.Min(units, budget.MaxCost) * each);
        return 0;
    }
}
