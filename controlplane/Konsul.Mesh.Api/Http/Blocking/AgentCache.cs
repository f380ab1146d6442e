using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Konsul.Mesh.Api.Http.Blocking;

/// <summary>
/// Emulates Consul's agent cache for <c>?cached</c>. Every server has the whole state, so a hit is a local read, as stale as the last
/// leader contact. The first request for a query is a miss and contacts the leader. The set of remembered queries is bounded.
/// </summary>
internal sealed class AgentCache
{
    private const int MaxQueries = 16 * 1024;
    private readonly Lock _lock = new();

    /// <summary>Hashes, because a query can be 8 KiB long.</summary>
    private readonly HashSet<UInt128> _seen = [];

    /// <summary>Whether the request can be served without contacting the leader.</summary>
    /// <param name="age">The state's maximum staleness; null without a leader.</param>
    public bool IsHit(ApiContext context, TimeSpan? age)
    {
        var directives = CacheDirectives.Parse(context.Http.Request.Headers.CacheControl.ToString());
        var fresh = !directives.NoCache && (age ?? TimeSpan.MaxValue) <= (directives.MaxAge ?? TimeSpan.MaxValue);
        return Remember($"{context.Caller.AccessorId}{context.Route.Pattern}{context.Parameter}\0{context.Namespace}?{context.Query.CacheKey()}") && fresh;
    }

    private bool Remember(string query)
    {
        var key = BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(MemoryMarshal.AsBytes(query.AsSpan())));
        lock (_lock)
        {
            // Clearing costs each query only one round trip to the leader.
            if (_seen.Count >= MaxQueries)
                _seen.Clear();
            return !_seen.Add(key);
        }
    }
}
