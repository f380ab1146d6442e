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

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Lazy<Task<IPAddress[]>>> _lookups = new(StringComparer.Ordinal);

    /// <returns>Empty if the host has never resolved.</returns>
    public ValueTask<IPAddress[]> GetAsync(string host, CancellationToken cancellation)
    {
        var age = _entries.TryGetValue(host, out var known) ? time.GetElapsedTime(known.CheckedAt) : TimeSpan.MaxValue;
        if (age < RefreshAfter)
        {
            return new(known!.Addresses);
        }

        var lookup = _lookups.GetOrAdd(host, _ => new(() => StartLookup(host))).Value;
        return age < WaitAfter ? new(known!.Addresses) : new(lookup.WaitAsync(cancellation));
    }

    /// <summary>The lookup serves many requests, so it belongs to the trace of none.</summary>
    private Task<IPAddress[]> StartLookup(string host)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(() => LookUpAsync(host));
        }
    }

    private async Task<IPAddress[]> LookUpAsync(string host)
    {
        IPAddress[] addresses;
        try
        {
            addresses = await resolve(host).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            addresses = _entries.GetValueOrDefault(host)?.Addresses ?? [];
        }

        if (_entries.Count >= MaxHosts)
        {
            _entries.Clear();
        }

        if (addresses.Length > 0)
        {
            _entries[host] = new Entry(addresses, time.GetTimestamp());
        }

        _lookups.TryRemove(host, out _);
        return addresses;
    }

    private sealed record Entry(IPAddress[] Addresses, long CheckedAt);
}
