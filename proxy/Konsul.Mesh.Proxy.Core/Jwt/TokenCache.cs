using Konsul.Mesh.Jwt;
using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>Remembers which tokens of one provider have been verified. It holds neither tokens nor claims. Thread-safe.</summary>
/// <remarks>
/// Whether a token is valid depends on its text, the provider's settings, the keys and the time. The digest stands for the text, and a
/// cache lives only as long as its provider's settings. A hit checks the other two again, so it admits nothing that a miss would refuse.
/// A full cache evicts from one part of its table: the stale entries or, if there are none, every eighth.
/// </remarks>
/// <param name="size">The most entries; the account may allow fewer.</param>
internal sealed class TokenCache(int size, TimeSpan clockSkew, SharedAllowance.Account room) : IDisposable
{
    private const int EvictsOneIn = 8;
    private const int VisitsPerSweep = 1024;

    private readonly Lock _lock = new();
    private readonly DigestTable<TokenDigest, Entry> _entries = new();
    private uint _visited;

    public int Size => size;

    public int Count => _entries.Count;

    /// <summary>Whether the memory limit keeps it below its size.</summary>
    public bool IsShortOfMemory => room.IsShort;

    /// <returns>Null unless the token was verified with these keys, and is valid at this time.</returns>
    public JwtLifetime? Find(TokenDigest token, JwtKeySet keys, DateTimeOffset now)
    {
        lock (_lock)
        {
            return _entries.TryGetValue(token, out var entry) && Holds(entry, keys, now) ? entry.Lifetime : null;
        }
    }

    public void Add(TokenDigest token, JwtLifetime lifetime, JwtKeySet keys, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (_entries.TryGetValue(token, out _) || (Count < size && room.TryTake()) || TryReplaceSome(keys, now))
            {
                _entries.Set(token, new Entry(lifetime, keys.Generation));
            }
        }
    }

    /// <summary>Removes some of the stale entries, so that a provider whose users have left gives its room back.</summary>
    public void Sweep(JwtKeySet? keys, DateTimeOffset now)
    {
        lock (_lock)
        {
            room.Release(_entries.Sweep(VisitsPerSweep, entry => !Holds(entry, keys, now)));
        }
    }

    public void Dispose() => room.Dispose();

    private bool Holds(Entry entry, JwtKeySet? keys, DateTimeOffset now) =>
        entry.Generation == keys?.Generation && entry.Lifetime.Check(now, clockSkew) is null;

    /// <returns>Whether it has evicted any, and so has kept the room of one for the caller.</returns>
    private bool TryReplaceSome(JwtKeySet keys, DateTimeOffset now)
    {
        var evicted = _entries.Sweep(visits: 1, entry => !Holds(entry, keys, now));
        if (evicted == 0)
        {
            // The count runs on from call to call, or the same places of a part would be evicted each time and the others never.
            for (var i = 0; i < EvictsOneIn && evicted == 0; i++)
            {
                evicted = _entries.Sweep(visits: 1, _ => ++_visited % EvictsOneIn == 0);
            }
        }

        room.Release(Math.Max(0, evicted - 1));
        return evicted > 0;
    }

    private readonly record struct Entry(JwtLifetime Lifetime, int Generation);
}
