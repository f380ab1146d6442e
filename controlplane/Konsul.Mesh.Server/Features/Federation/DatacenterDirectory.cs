using System.Collections.Immutable;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// The other datacenters and the server addresses that they announce every few seconds. <see cref="DirectoryStore"/> keeps that across
/// restarts. Thread-safe.
/// </summary>
internal sealed class DatacenterDirectory(string own, TimeProvider time)
{
    /// <summary>A datacenter is removed after this long without contact, as in Consul.</summary>
    public static readonly TimeSpan Remembered = TimeSpan.FromHours(72);

    /// <summary>Far beyond any real federation; bounds what others can make this server keep.</summary>
    private const int MaxDatacenters = 256;

    private readonly Lock _writing = new();
    private readonly Dictionary<string, CancellationTokenSource> _departures = new(StringComparer.Ordinal);
    private volatile ImmutableSortedDictionary<string, KnownDatacenter> _others =
        ImmutableSortedDictionary.Create<string, KnownDatacenter>(StringComparer.Ordinal);

    /// <summary>A datacenter was added or removed.</summary>
    public event Action? NamesChanged;

    public string Own => own;

    public IEnumerable<KnownDatacenter> Others => _others.Values;

    /// <summary>The local datacenter first, then the others by round trip time.</summary>
    public IEnumerable<string> Names =>
        _others.Values.OrderBy(d => d.IsReachable ? d.RoundTrip : TimeSpan.MaxValue).Select(d => d.Name).Prepend(own);

    public KnownDatacenter? Find(string name) => _others.GetValueOrDefault(name);

    /// <summary>Canceled when the datacenter no longer has one of its present addresses.</summary>
    public CancellationToken NextDepartureIn(string name)
    {
        lock (_writing)
        {
            if (!_others.ContainsKey(name))
                return CancellationToken.None;
            if (!_departures.TryGetValue(name, out var departure))
                _departures[name] = departure = new CancellationTokenSource();
            return departure.Token;
        }
    }

    /// <summary>A datacenter's own announcement is authoritative. Addresses from others are used only while it is unreachable.</summary>
    public void RecordAnnouncement(string name, ImmutableArray<string> servers, bool fromItself) => Change(name, known =>
        known is null ? new KnownDatacenter(name, servers, time.GetTimestamp())

        // A datacenter whose gateways are all unhealthy has no address to announce, but may come back at the old ones.
        : !servers.IsEmpty && (fromItself || !known.IsReachable)
            ? known with { Servers = servers, HeardAt = time.GetTimestamp(), Silent = known.Silent.Intersect(servers) }
        : known);

    /// <summary>Adds stored addresses to try. This does not count as hearing from the datacenter.</summary>
    public void Recall(string name, ImmutableArray<string> servers) => Change(name, known => known is null
        ? new KnownDatacenter(name, servers, time.GetTimestamp())
        : known.IsReachable ? known : known with { Servers = [.. known.Servers.Union(servers)] });

    public void Forget(string name) => Change(name, known => known is { IsReachable: true } ? known : null);

    /// <summary>The estimate rises slowly, because some samples include a handshake and would change which datacenter is nearest.</summary>
    public void RecordResponse(string name, string server, TimeSpan roundTrip) => Change(name, known => known is null ? null : known with
    {
        Silent = known.Silent.Remove(server),
        RoundTrip = roundTrip / 1.2 > known.RoundTrip ? known.RoundTrip * 1.2 : roundTrip,
    });

    public void RecordFailure(string name, string server) => Change(name, known =>
        known is null || (!known.IsReachable && time.GetElapsedTime(known.HeardAt) > Remembered)
            ? null
            : known with { Silent = known.Silent.Add(server) });

    private void Change(string name, Func<KnownDatacenter?, KnownDatacenter?> change)
    {
        var before = _others.Count;
        CancellationTokenSource? departure = null;
        lock (_writing)
        {
            var known = _others.GetValueOrDefault(name);
            var next = name == own ? null : change(known);
            if (known is not null && known.Servers.Except(next?.Servers ?? []).Any())
                _departures.Remove(name, out departure);
            if (next is null)
                _others = _others.Remove(name);
            else if (_others.Count < MaxDatacenters || _others.ContainsKey(name))
                _others = _others.SetItem(name, next);
        }

        departure?.Cancel();
        if (_others.Count != before)
            NamesChanged?.Invoke();
    }
}
