namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A token bucket's sustained rate and burst size.</summary>
internal readonly record struct Budget(double PerSecond, double Burst)
{
    /// <summary>The most that one request is charged. A share keeps that of the whole, so that a heavy request pays in full.</summary>
    public double MaxCost { get; private init; } = Burst;

    /// <summary>One proxy's equal share, for when no store is shared.</summary>
    /// <remarks>The burst is rounded up, so that the proxies together never refuse an evenly spread burst that the limit allows.</remarks>
    public Budget Share(int holders) => new(PerSecond / holders, Math.Ceiling(Burst / holders)) { MaxCost = MaxCost };
}
