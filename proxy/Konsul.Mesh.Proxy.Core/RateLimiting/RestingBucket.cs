namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>All that a proxy must remember of a key that no request is using. The default value is a new, full bucket.</summary>
/// <param name="Own">The bucket of a local limit, or of this proxy's share while the store is unreachable.</param>
/// <param name="KeptUntil">When the key expires in the store, in seconds.</param>
/// <param name="UsedInStore">The units that were used there at the last request.</param>
/// <param name="Refused">The number of rejected requests.</param>
internal readonly record struct RestingBucket(Gcra Own, double KeptUntil, float UsedInStore, int Refused)
{
    /// <summary>
    /// Whether it equals a new one and can be evicted. Its key must have expired in the store too, or a client that invents keys could
    /// fill the store, which has no key limit.
    /// </summary>
    public bool IsFull(double now) => Own.IsFull(now) && KeptUntil <= now;
}
