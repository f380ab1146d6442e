using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>
/// An LRU cache of server responses by token and target, each kept current by a blocking query. A server ends that query when the token
/// or its policies change, so an entry never outlives the permission while servers are reachable. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class WatchCache(
    ServerClient servers, int capacity, long maxBytes, AgentMetrics metrics, TimeProvider time, CancellationToken stopping)
{
    /// <summary>After a write, reads bypass an entry for this long, by when its watch has delivered the change.</summary>
    private static readonly TimeSpan WriteWindow = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinWatchInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromMinutes(11);

    /// <summary>Each response takes a buffer of 16 KiB until it is read, so a whole cache must not ask at once after an outage.</summary>
    private readonly SemaphoreSlim _catchingUp = new(32);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Owner, string Target), CacheEntry> _entries = [];
    private readonly LinkedList<CacheEntry> _recent = [];
    private long _bytes;

    /// <summary>Counts the changes of content, and separately those of a token's permissions.</summary>
    public (long All, long OfAccess) Changes { get; private set; }

    /// <summary>A longer response to a client's request is not read into memory, but relayed as it arrives.</summary>
    public int MaxResponseBytes { get; } = (int)Math.Min(maxBytes / 4, int.MaxValue);

    public static string OwnerOf(string? token) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token ?? "")));

    /// <summary>Finds or adds an entry, and watches it.</summary>
    /// <param name="pin">Exempts it from eviction and from the capacity.</param>
    public CacheEntry Open(string target, string? token, bool pin = false)
    {
        var key = (OwnerOf(token), target);
        lock (_lock)
        {
            if (!_entries.TryGetValue(key, out var entry))
                _bytes += (entry = _entries[key] = new CacheEntry(key.Item1, target)).Size;
            entry.IsPinned |= pin;
            Touch(entry);
            if (entry.Watch is null)
            {
                var cancellation = (entry.Watch = new CancellationTokenSource()).Token;
                _ = Task.Run(() => WatchAsync(entry, token, cancellation), CancellationToken.None);
            }

            Trim();
            return entry;
        }
    }

    public CacheEntry? Find(string target, string? token)
    {
        var key = (OwnerOf(token), target);
        lock (_lock)
            return _entries.GetValueOrDefault(key);
    }

    /// <summary>The entry's response if it is current; else the server's; else the stale one; else the error.</summary>
    public async ValueTask<CacheResult> ReadAsync(CacheEntry entry, string? token, CancellationToken cancellation)
    {
        if (IsCurrent(entry))
            return new CacheResult(entry.Response!, CacheOutcome.Hit);
        var response = BufferedResponse.Unreachable(servers.LastError);
        if (entry.Response is null && entry.First is { } first && entry.WrittenAt == 0 && !servers.IsUnreachable)
            response = await first.WaitAsync(cancellation);
        else if (servers.IsOnline || (entry.Response is null && !servers.IsUnreachable))
            response = await RefreshAsync(entry, token, cancellation);
        return response.IsTransient ? Fallback(entry, response) : new CacheResult(response, CacheOutcome.Miss);
    }

    /// <summary>Reads an entry from the leader now, instead of waiting for its watch.</summary>
    public async Task<BufferedResponse> RefreshAsync(CacheEntry entry, string? token, CancellationToken cancellation)
    {
        var response = await servers.GetAsync(entry.Target, token, cancellation, LimitOf(entry));
        Store(entry, response, isWatched: false);
        return response;
    }

    public CacheResult Fallback(CacheEntry? entry, BufferedResponse error) => entry?.Response is { } stale
        ? new CacheResult(stale, CacheOutcome.Stale, time.GetUtcNow() - ValidAt(entry))
        : new CacheResult(error, CacheOutcome.Error);

    public bool IsCurrent(CacheEntry entry) =>
        entry.IsLive && servers.IsOnline && (entry.WrittenAt == 0 || time.GetElapsedTime(entry.WrittenAt) > WriteWindow);

    /// <summary>Lets this agent's clients read their own writes.</summary>
    public void Invalidate(Func<string, bool> matchesTarget)
    {
        lock (_lock)
        {
            foreach (var entry in _entries.Values.Where(entry => matchesTarget(entry.Target)))
                entry.WrittenAt = time.GetTimestamp();
        }
    }

    /// <summary>Drops the restored entries that no request has claimed. Without their tokens, a revocation would go unnoticed.</summary>
    public void DropUnwatched()
    {
        lock (_lock)
        {
            var unwatched = _recent.Where(entry => entry.Watch is null).ToList();
            unwatched.ForEach(Evict);
            Changes = (Changes.All + unwatched.Count, Changes.OfAccess + unwatched.Count);
        }
    }

    /// <summary>The entries that have a response, least recently used first.</summary>
    public List<SavedEntry> Snapshot(Func<CacheEntry, bool> includes)
    {
        lock (_lock)
        {
            return [.. _entries.Values.Where(e => e.IsPinned).Concat(_recent).Where(e => e.Response is not null && includes(e))
                .Select(e => new SavedEntry(e.Owner, e.Target, e.Response!, ValidAt(e), e.IsPinned))];
        }
    }

    public void Restore(IEnumerable<SavedEntry> saved)
    {
        lock (_lock)
        {
            foreach (var (owner, target, response, validAt, isPinned) in saved.DistinctBy(entry => (entry.Owner, entry.Target)))
            {
                var entry = _entries[(owner, target)] = new(owner, target) { Response = response, ValidAt = validAt, IsPinned = isPinned };
                _bytes += entry.Size;
                Touch(entry);
            }

            Trim();
        }
    }

    private DateTimeOffset ValidAt(CacheEntry entry) =>
        entry.IsLive && servers.LastContact > entry.ValidAt ? servers.LastContact : entry.ValidAt;

    private async Task WatchAsync(CacheEntry entry, string? token, CancellationToken evicted)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(evicted, stopping);
        var separator = entry.Target.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        try
        {
            for (var (index, failures) = (0UL, 0); ;)
            {
                var (started, online) = (time.GetTimestamp(), servers.Changed.Next);
                var target = index == 0 ? entry.Target : $"{entry.Target}{separator}index={index}&wait=10m";
                var response = await (failures > 0 && !entry.IsPinned && entry.Target != AgentProtocol.TokenPath
                    ? CatchUpAsync(entry, target, token, either.Token)
                    : SendAsync(entry, target, token, index == 0 ? ServerClient.Timeout : WatchTimeout, either.Token));
                Store(entry, response, isWatched: true);
                (index, failures) = response.Index == 0 ? (0, Math.Min(failures + 1, 100)) : (response.Index, 0);
                if (failures > 0 && !servers.IsOnline)
                    await online.WaitAsync(either.Token);

                // The jitter also spreads the watches of a whole cache after a reconnect.
                var pause = failures == 0
                    ? MinWatchInterval - time.GetElapsedTime(started)
                    : entry.IsPinned ? MinWatchInterval * failures : BackoffPolicy.Delay(failures + 3, SystemRandom.Instance);
                await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, time, either.Token);
            }
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            // A reader may still wait for an entry that was evicted before its first response.
            if (entry.First is not null)
                entry.CompleteFirst(await servers.GetAsync(entry.Target, token, CancellationToken.None, LimitOf(entry)));
        }
    }

    private async Task<BufferedResponse> CatchUpAsync(CacheEntry entry, string target, string? token, CancellationToken cancellation)
    {
        await _catchingUp.WaitAsync(cancellation);
        try
        {
            return await SendAsync(entry, target, token, ServerClient.Timeout, cancellation);
        }
        finally
        {
            _catchingUp.Release();
        }
    }

    private Task<BufferedResponse> SendAsync(
        CacheEntry entry, string target, string? token, TimeSpan timeout, CancellationToken cancellation) =>
        servers.IsUnreachable
            ? Task.FromResult(BufferedResponse.Unreachable(servers.LastError))
            : servers.SendAsync(HttpMethod.Get, target, token, null, timeout, cancellation, maxBytes: LimitOf(entry));

    /// <summary>What the agent reads for its own use has no limit, because it cannot be relayed.</summary>
    private int LimitOf(CacheEntry entry) => entry.IsPinned || entry.Target == AgentProtocol.TokenPath ? int.MaxValue : MaxResponseBytes;

    private void Store(CacheEntry entry, BufferedResponse response, bool isWatched)
    {
        var isChanged = false;
        lock (_lock)
        {
            var before = entry.Response;
            var isCacheable = response is { Status: 200 or 404, Index: > 0 };
            if (response.IsTransient || (entry.IsPinned && !isCacheable))
            {
                (entry.ValidAt, entry.IsLive) = (ValidAt(entry), entry.IsLive && !isWatched);
                if (before is null && !entry.IsPinned && isWatched)
                    Evict(entry);
            }
            else if (isWatched || !entry.IsLive || !isCacheable || response.Index >= before?.Index)
            {
                var sizeBefore = entry.Size;
                (entry.Response, entry.ValidAt, entry.IsLive) =
                    (response, time.GetUtcNow(), (entry.IsLive || isWatched) && !entry.IsEvicted);
                _bytes += entry.IsEvicted ? 0 : entry.Size - sizeBefore;
                var isOfAccess = response.Status == 403 ? before is not null : entry.Target == AgentProtocol.TokenPath;
                isChanged = before is null || before.Index != response.Index || !before.Body.HasSameContent(response.Body);
                if (isChanged)
                    Changes = (Changes.All + 1, Changes.OfAccess + (isOfAccess ? 1 : 0));
                if (!isCacheable || response.Body.Length > MaxResponseBytes)
                    Evict(entry);
                Trim();
            }
        }

        if (isWatched)
            entry.CompleteFirst(response);
        if (isWatched || isChanged)
            entry.Changed.Set();
    }

    private void Touch(CacheEntry entry)
    {
        if (entry.Position?.List is not null)
            _recent.Remove(entry.Position);
        if (!entry.IsPinned)
            _recent.AddLast(entry.Position ??= new(entry));
    }

    private void Trim()
    {
        while (_recent.Count > 0 && (_recent.Count > capacity || _bytes > maxBytes))
            Evict(NextToEvict());
        metrics.CacheEntries.With().Set(_recent.Count);
    }

    /// <summary>
    /// The least recently used entry that does not hold a token's permissions, without which the token is locked out during an outage.
    /// Permissions are spared only in the older half, so they cannot take over the cache.
    /// </summary>
    private CacheEntry NextToEvict() =>
        _recent.Take(_recent.Count / 2).FirstOrDefault(entry => entry.Target != AgentProtocol.TokenPath) ?? _recent.First!.Value;

    private void Evict(CacheEntry entry)
    {
        if (entry.IsEvicted || entry.IsPinned)
            return;
        (entry.IsEvicted, entry.IsLive) = (true, false);
        _entries.Remove((entry.Owner, entry.Target));
        _recent.Remove(entry.Position!);
        _bytes -= entry.Size;
        _ = entry.Watch?.CancelAsync();
        entry.Changed.Set();
    }
}
