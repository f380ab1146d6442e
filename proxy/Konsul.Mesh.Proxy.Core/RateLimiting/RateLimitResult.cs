namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>The result of a rate limit check.</summary>
/// <param name="Wait">Seconds until it is worth trying again; 0 for one that passes.</param>
/// <param name="IsUnknown">The store is unreachable and the limit fails closed.</param>
internal readonly record struct RateLimitResult(double Wait, bool IsUnknown = false)
{
    public static RateLimitResult Passed => default;

    public static RateLimitResult Unknown => new(1, IsUnknown: true);

    public bool IsPassed => Wait <= 0;

    /// <summary>The budget that was charged; null if nothing was spent.</summary>
    public KeyBudget? Payer { get; init; }

    /// <summary>The payer's own bucket that was charged; null for the shared one.</summary>
    public Budget? Local { get; init; }
}
