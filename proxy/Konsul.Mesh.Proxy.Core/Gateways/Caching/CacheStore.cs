using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Internal;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>The stored responses, in a <see cref="MemoryCache"/> by key and in an index by URL. Thread-safe.</summary>
internal sealed class CacheStore(long maxBytes, TimeProvider time) : IDisposable
{
    /// <summary>An estimate for the key, the entry and the dictionary nodes.</summary>
    private const int EntryOverhead = 1024;
    private static readonly TimeSpan UncacheableLifetime = TimeSpan.FromMinutes(1);

    /// <summary>How long a stale response is kept for the origin to confirm.</summary>
    private static readonly TimeSpan StaleLifetime = TimeSpan.FromHours(1);

    /// <summary>Guards the index. An entry that has left it is never stored.</summary>
    private readonly Lock _lock = new();
    private readonly Dictionary<CacheUrl, HashSet<CacheEntry>> _byUrl = [];
    private readonly MemoryCache _cache = new(new MemoryCacheOptions
    {
        SizeLimit = maxBytes,

        // Leaves room for the largest response.
        CompactionPercentage = 0.15,
        Clock = new Clock(time),
        TrackStatistics = true,
    });

    public long MaxBodyBytes { get; } = Math.Min(maxBytes / 8, 4 << 20);

    public long Bytes => _cache.GetCurrentStatistics()?.CurrentEstimatedSize ?? 0;

    public string[] VaryOf(string resource) => _cache.Get<string[]>(resource) ?? [];

    /// <returns>A response that is fresh or has a validator; otherwise null.</returns>
    public StoredResponse? Find(string key) => _cache.Get<CacheEntry>(key)?.Response;

    public bool IsUncacheable(string key) => _cache.TryGetValue(UncacheableKey(key), out _);

    public void MarkUncacheable(string key) => _cache.Set(UncacheableKey(key), "", new MemoryCacheEntryOptions
    {
        AbsoluteExpirationRelativeToNow = UncacheableLifetime,
        Priority = CacheItemPriority.Low,
        Size = EntryOverhead,
    });

    /// <summary>Call before the request goes to the origin. <see cref="End"/> must follow.</summary>
    public CacheEntry Begin(string resource, CacheUrl url)
    {
        var entry = new CacheEntry(resource, url);
        lock (_lock)
        {
            if (!_byUrl.TryGetValue(url, out var entries))
            {
                _byUrl.Add(url, entries = []);
            }

            entries.Add(entry);
        }

        return entry;
    }

    /// <summary>Stores the entry if it has a key and a response, unless it was invalidated on its way.</summary>
    public void End(CacheEntry entry)
    {
        lock (_lock)
        {
            if (entry is { Key: { } key, Response: { } response } && _byUrl.GetValueOrDefault(entry.Url)?.Contains(entry) is true)
            {
                Store(entry, key, response);
            }
            else
            {
                Unindex(entry);
            }
        }
    }

    public void Remove(string key) => _cache.Remove(key);

    /// <summary>Removes all variants of a URL, and discards those that are still on their way.</summary>
    /// <returns>How many stored responses were removed.</returns>
    public int Invalidate(CacheUrl url)
    {
        lock (_lock)
        {
            if (!_byUrl.Remove(url, out var entries))
            {
                return 0;
            }

            var stored = entries.Where(entry => entry.Key is not null && _cache.Get(entry.Key) == entry).ToList();
            stored.ForEach(entry => _cache.Remove(entry.Key!));
            return stored.Count;
        }
    }

    /// <inheritdoc cref="Invalidate"/>
    public int Purge(Func<CacheUrl, bool> matches)
    {
        CacheUrl[] urls;
        lock (_lock)
        {
            urls = [.. _byUrl.Keys];
        }

        return urls.Where(matches).Sum(Invalidate);
    }

    /// <summary>Evicts the least recently used half of the entries.</summary>
    public void EvictHalf() => _cache.Compact(0.5);

    public void Dispose() => _cache.Dispose();

    private static string UncacheableKey(string key) => "!" + key;

    private void Store(CacheEntry entry, string key, StoredResponse response)
    {
        var expiry = response.Freshness.StaleAt + (response.HasValidator ? StaleLifetime : TimeSpan.Zero);
        _cache.Set(key, entry, Options(response.Bytes + entry.Url.Bytes).RegisterPostEvictionCallback((_, _, _, _) => Unindex(entry)));
        _cache.Remove(UncacheableKey(key));
        if (CacheRules.VaryOf(response.Headers) is [_, ..] vary)
        {
            _cache.Set(entry.Resource, vary, Options(sizeof(char) * vary.Sum(name => name.Length)));
        }
        else
        {
            _cache.Remove(entry.Resource);
        }

        MemoryCacheEntryOptions Options(long bytes) => new() { AbsoluteExpiration = expiry, Size = EntryOverhead + bytes };
    }

    private void Unindex(CacheEntry entry)
    {
        lock (_lock)
        {
            if (_byUrl.TryGetValue(entry.Url, out var entries) && entries.Remove(entry) && entries.Count == 0)
            {
                _byUrl.Remove(entry.Url);
            }
        }
    }

    private sealed class Clock(TimeProvider time) : ISystemClock
    {
        public DateTimeOffset UtcNow => time.GetUtcNow();
    }
}
