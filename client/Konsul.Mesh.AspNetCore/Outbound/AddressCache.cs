using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// The addresses of the hosts that the app calls. A client with an open connection needs no DNS, so neither may its route: an address in
/// use is refreshed in the background, and is kept while DNS fails. Thread-safe.
/// </summary>
internal sealed class AddressCache(Func<string, Task<IPAddress[]>> resolve, TimeProvider time)
{
    private const int MaxHosts = 4096;

    private static readonly TimeSpan RefreshAfter = TimeSpan.FromSeconds(10);

    /// <summary>By then an idle client has closed its connections, and would wait for DNS itself.</summary>
    private static readonly TimeSpan WaitAfter = TimeSpan.FromMinutes(1);

    /// <summary>The client's own lookup follows, so a longer wait for a silent DNS server would double the time to its failure.</summary>
    private static readonly TimeSpan MaxRefreshWait = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Lazy<Task<Resolution>>> _lookups = new(StringComparer.Ordinal);

    /// <returns>A failure only if the host has never resolved.</returns>
    /// <exception cref="TaskCanceledException">The first lookup outlasts the timeout. .NET's handler reports it so too.</exception>
    public ValueTask<Resolution> GetAsync(string host, TimeSpan timeout, CancellationToken cancellation)
    {
        var age = _entries.TryGetValue(host, out var known) ? time.GetElapsedTime(known.CheckedAt) : TimeSpan.MaxValue;
        if (age < RefreshAfter)
        {
            return new(new Resolution(known!.Addresses));
        }

        var lookup = _lookups.GetOrAdd(host, _ => new(() => StartLookup(host))).Value;
        return age < WaitAfter ? new(new Resolution(known!.Addresses)) : new(WaitAsync(lookup, known, timeout, cancellation));
    }

    private async Task<Resolution> WaitAsync(Task<Resolution> lookup, Entry? stale, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await lookup.WaitAsync(stale is null ? timeout : MaxRefreshWait, time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException) when (stale is not null)
        {
            return new Resolution(stale.Addresses);
        }
        catch (TimeoutException)
        {
            throw new TaskCanceledException(null, new TimeoutException("DNS did not respond within the handler's ConnectTimeout."));
        }
    }

    /// <summary>The lookup serves many requests, so it belongs to the trace of none.</summary>
    private Task<Resolution> StartLookup(string host)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(() => LookUpAsync(host));
        }
    }

    private async Task<Resolution> LookUpAsync(string host)
    {
        Resolution result;
        try
        {
            result = new Resolution(await resolve(host).ConfigureAwait(false));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            result = _entries.TryGetValue(host, out var known) ? new Resolution(known.Addresses) : new Resolution([], e);
        }

        if (_entries.Count >= MaxHosts)
        {
            _entries.Clear();
        }

        if (result.Addresses.Length > 0)
        {
            _entries[host] = new Entry(result.Addresses, time.GetTimestamp());
        }

        _lookups.TryRemove(host, out _);
        return result;
    }

    private sealed record Entry(IPAddress[] Addresses, long CheckedAt);
}
