using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>Finds the host name behind an address, for protocols that send none, by resolving the Destinations' exact names.</summary>
internal sealed class ResolvedNames(HostNetwork network, TimeProvider time)
{
    private const int MaxAddresses = 64;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Apps cache addresses, and a DNS response may have only some of them.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _names = [];

    /// <returns>Null if no name has the address.</returns>
    public async Task<string?> FindAsync(IEnumerable<DestinationRoute> routes, IPAddress address)
    {
        var names = routes.SelectMany(route => route.Destination.HostNames).ToList();
        if (Find(names, address) is { } known) return known;
        await foreach (var _ in Task.WhenEach(names.ConvertAll(RefreshAsync)))
        {
            if (Find(names, address) is { } found) return found;
        }

        return null;
    }

    public void Sweep()
    {
        lock (_lock)
        {
            foreach (var (name, _) in _names.Where(n => time.GetElapsedTime(n.Value.Started) > Retention)) _names.Remove(name);
        }
    }

    private string? Find(List<string> names, IPAddress address)
    {
        lock (_lock)
        {
            return names.Find(name => _names.TryGetValue(name, out var entry) && entry.Seen.TryGetValue(address, out var seen)
                && time.GetElapsedTime(seen) < Retention);
        }
    }

    private Task RefreshAsync(string name)
    {
        lock (_lock)
        {
            if (_names.TryGetValue(name, out var entry) && (!entry.Lookup.IsCompleted || time.GetElapsedTime(entry.Started) < MinInterval))
                return entry.Lookup;
            var seen = entry?.Seen ?? [];
            return (_names[name] = new Entry(time.GetTimestamp(), Task.Run(() => ResolveAsync(name, seen)), seen)).Lookup;
        }
    }

    private async Task ResolveAsync(string name, Dictionary<IPAddress, long> seen)
    {
        using var limit = new CancellationTokenSource(Timeout, time);
        try
        {
            var endpoints = await network.ResolveAsync(name, 0, limit.Token);
            lock (_lock)
            {
                foreach (var endpoint in endpoints) seen[endpoint.Address] = time.GetTimestamp();
                while (seen.Count > MaxAddresses) seen.Remove(seen.MinBy(s => s.Value).Key);
            }
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The earlier addresses stay valid.
        }
    }

    private sealed record Entry(long Started, Task Lookup, Dictionary<IPAddress, long> Seen);
}
