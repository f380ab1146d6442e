using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Bounds the memory of the bodies that are arriving from an origin or being sent to a client. Thread-safe.</summary>
/// <remarks>
/// A slow client keeps its body alive after the store has evicted it, so the store's size alone is no bound. A body counts once, however
/// many clients read it. A hit is always served. But no large body is added while this budget is spent, so the store and the transfers
/// together never hold more than their two limits.
/// </remarks>
internal sealed class TransitBudget(long maxBytes, BufferBudget buffers)
{
    /// <summary>Up to this size a body costs no more than the buffer that forwards it, and is never refused.</summary>
    private const int SmallBody = BlockPool.BulkBlock;

    private readonly Dictionary<CachedBody, Claim> _claims = [];
    private long _bytes;

    /// <summary><see cref="Leave"/> must follow.</summary>
    public void Enter(CachedBody body)
    {
        lock (_claims)
        {
            if (!_claims.TryGetValue(body, out var claim))
            {
                _claims.Add(body, claim = new Claim { Bytes = body.Length });
                _bytes += claim.Bytes;
            }

            claim.Users++;
        }
    }

    /// <summary>Makes room for a body that has entered to grow to this length.</summary>
    public bool TryReserve(CachedBody body, long length)
    {
        lock (_claims)
        {
            var claim = _claims[body];
            var growth = Math.Max(0, length - claim.Bytes);
            var total = _bytes + growth;
            var fits = growth == 0 || length <= SmallBody || (total <= maxBytes && buffers.AllowsCopy(total));
            if (fits)
            {
                claim.Bytes += growth;
                _bytes = total;
            }

            return fits;
        }
    }

    public void Leave(CachedBody body)
    {
        lock (_claims)
        {
            var claim = _claims[body];
            if (--claim.Users == 0)
            {
                _claims.Remove(body);
                _bytes -= claim.Bytes;
            }
        }
    }

    private sealed class Claim
    {
        public long Bytes { get; set; }

        public int Users { get; set; }
    }
}
