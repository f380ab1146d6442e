using System.Collections.Concurrent;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Internal;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>
/// The middleware's store, on a <see cref="MemoryCache"/>. The default store does not count keys against its limit, cannot purge by
/// prefix, and needs the key before the response has named its Vary headers.
/// </summary>
internal sealed class CacheStore(long maxBytes, TimeProvider time) : IOutputCacheStore, IDisposable
{
    /// <summary>An estimate for the key, the entry and the dictionary node.</summary>
    private const int EntryOverhead = 512;
    private static readonly TimeSpan UncacheableLifetime = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, CacheFill> _fills = new();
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

    /// <returns>When the age of the stored response was zero; null without a fresh one.</returns>
    public DateTimeOffset? GeneratedAt(string key) => _cache.Get<Entry>(key)?.Generated;

    public bool IsUncacheable(string key) => _cache.TryGetValue(UncacheableKey(key), out _);

    public void MarkUncacheable(string key) => _cache.Set(UncacheableKey(key), "", new MemoryCacheEntryOptions
    {
        AbsoluteExpirationRelativeToNow = UncacheableLifetime,
        Priority = CacheItemPriority.Low,
        Size = EntryOverhead,
    });

    public void Begin(CacheFill fill) => _fills[fill.Tag] = fill;

    public void End(CacheFill fill) => _fills.TryRemove(fill.Tag, out _);

    /// <summary>Also discards the matching responses that are still on their way.</summary>
    /// <param name="matches">Gets the host and the path.</param>
    /// <returns>How many stored responses were removed.</returns>
    public int Purge(Func<string, string, bool> matches)
    {
        foreach (var fill in _fills.Values.Where(f => matches(f.Host, f.Path)))
        {
            lock (fill)
            {
                fill.IsPurged = true;
            }
        }

        var keys = _cache.Keys.Where(key => _cache.Get(key) is Entry entry && matches(entry.Host, entry.Path)).ToList();
        keys.ForEach(_cache.Remove);
        return keys.Count;
    }

    /// <summary>The middleware's key starts with ours, which already covers all that it appends.</summary>
    public ValueTask<byte[]?> GetAsync(string key, CancellationToken cancellationToken) =>
        new(_cache.Get<Entry>(key[..CacheKey.Length])?.Value);

    public ValueTask SetAsync(string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        if (tags is [var tag] && _fills.TryGetValue(tag, out var fill))
        {
            lock (fill)
            {
                if (fill is { IsPurged: false, Response: { } response })
                {
                    Store(fill, response, value);
                }
            }
        }

        return default;
    }

    public ValueTask EvictByTagAsync(string tag, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Responses are purged by host and path.");

    public void Dispose() => _cache.Dispose();

    private static string UncacheableKey(string key) => "!" + key;

    private void Store(CacheFill fill, CacheFill.Variant response, byte[] value)
    {
        MemoryCacheEntryOptions Options(long bytes) =>
            new() { AbsoluteExpiration = response.Generated + response.Lifetime, Size = EntryOverhead + bytes };

        var entry = new Entry(value, fill.Host, fill.Path, response.Generated);
        _cache.Set(response.Key, entry, Options(value.Length + (sizeof(char) * (fill.Host.Length + fill.Path.Length))));
        _cache.Remove(UncacheableKey(response.Key));
        if (response.Vary.Length > 0)
        {
            _cache.Set(fill.Resource, response.Vary, Options(sizeof(char) * response.Vary.Sum(name => name.Length)));
        }
        else
        {
            _cache.Remove(fill.Resource);
        }
    }

    private sealed record Entry(byte[] Value, string Host, string Path, DateTimeOffset Generated);

    private sealed class Clock(TimeProvider time) : ISystemClock
    {
        public DateTimeOffset UtcNow => time.GetUtcNow();
    }
}
