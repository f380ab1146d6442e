using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The keys of JWT auth methods that name a URL. Logins trigger the downloads, and share one that is in progress.</summary>
internal sealed class JwksCache(TimeProvider time, ILogger log)
{
    public static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(5);

    /// <summary>Callers choose the key IDs, so this limits the load that they can put on the provider.</summary>
    public static readonly TimeSpan MinRefreshInterval = TimeSpan.FromSeconds(10);

    /// <summary>How long the last keys outlive an outage; a withdrawn key must not live forever.</summary>
    public static readonly TimeSpan MaxStale = TimeSpan.FromHours(24);

    private const int MaxEntries = 256;

    private readonly ConcurrentDictionary<JwksLocation, Entry> _entries = new();

    /// <param name="refresh">A token names a key that the cached set lacks.</param>
    /// <param name="cancellation">Stops waiting, but not the download.</param>
    /// <exception cref="IdentityProviderException">There are no keys, or with <paramref name="refresh"/>, no current ones.</exception>
    public Task<RemoteKeys> GetAsync(JwksLocation location, bool refresh, CancellationToken cancellation) =>
        GetAsync(location, refresh, MinRefreshInterval, cancellation);

    /// <summary>Downloads the keys however recent they are. It is for a token that came from the provider and not from a caller.</summary>
    /// <exception cref="IdentityProviderException">The download fails.</exception>
    public Task<RemoteKeys> RefreshNowAsync(JwksLocation location, CancellationToken cancellation) =>
        GetAsync(location, refresh: true, TimeSpan.Zero, cancellation);

    private async Task<RemoteKeys> GetAsync(JwksLocation location, bool refresh, TimeSpan minInterval, CancellationToken cancellation)
    {
        if (_entries.Count > MaxEntries)
            _entries.Clear();
        var entry = _entries.GetOrAdd(location, static _ => new Entry());
        Task fetch;
        lock (entry)
        {
            var cached = Usable(entry);
            if (cached is not null && !refresh && time.GetElapsedTime(entry.FetchedAt) < MaxAge)
                return cached;
            if (entry.Fetch is null || (entry.Fetch.IsCompleted && time.GetElapsedTime(entry.AttemptedAt) >= minInterval))
                entry.Fetch = Task.Run(() => FetchAsync(location, entry), CancellationToken.None);

            // During an outage, only the first login waits for the timeout.
            if (cached is not null && !refresh && entry.Error is not null)
                return cached;
            fetch = entry.Fetch;
        }

        await fetch.WaitAsync(cancellation);
        lock (entry)
        {
            return Usable(entry) is { } keys && (!refresh || entry.Error is null)
                ? keys
                : throw new IdentityProviderException(entry.Error!.Message, entry.Error.InnerException);
        }
    }

    private RemoteKeys? Usable(Entry entry) =>
        entry.Keys is not null && time.GetElapsedTime(entry.FetchedAt) < MaxStale ? entry.Keys : null;

    private async Task FetchAsync(JwksLocation location, Entry entry)
    {
        try
        {
            var keys = await RemoteKeys.FetchAsync(location, time);
            lock (entry)
                (entry.Keys, entry.Error, entry.FetchedAt, entry.AttemptedAt) = (keys, null, time.GetTimestamp(), time.GetTimestamp());
        }
        catch (IdentityProviderException e)
        {
            log.LogWarning("Failed to refresh the JWT signing keys of {Url}: {Reason}", location.Url, e.GetBaseException().Message);
            lock (entry)
                (entry.Error, entry.AttemptedAt) = (e, time.GetTimestamp());
        }
    }

    private sealed class Entry
    {
        public RemoteKeys? Keys { get; set; }

        /// <summary>The last fetch's error.</summary>
        public IdentityProviderException? Error { get; set; }

        public Task? Fetch { get; set; }

        public long FetchedAt { get; set; }

        public long AttemptedAt { get; set; }
    }
}
