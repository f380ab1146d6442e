namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>A call that an <see cref="AdaptiveConcurrencyLimit"/> has admitted. The default value belongs to no limit.</summary>
/// <param name="Admitted">A timestamp.</param>
/// <param name="Slot">Null if no limit was in force.</param>
internal readonly record struct ConcurrencyPermit(AdaptiveConcurrencyLimit? Owner, long Admitted, LinkedListNode<double>? Slot)
{
    /// <summary>Call it once: at the response headers, or when the call ends without them.</summary>
    public void Release(CallResult result, long now) => Owner?.Release(this, result, now);
}
