using Google.Protobuf;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>This server's report streams, and the taps in force on them. Thread-safe.</summary>
internal sealed class ReportHub(TimeProvider time)
{
    public const int MaxTaps = 16;
    public const int MaxTapsPerService = 8;

    /// <summary>A hot restart needs two, and a broken connection lingers.</summary>
    public const int MaxStreamsPerProxy = 8;

    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<ReportStream>> _streams = [];
    private readonly Dictionary<ulong, Tap> _taps = [];

    public List<ReportStream> Streams()
    {
        lock (_lock)
            return [.. _streams.Values.SelectMany(s => s)];
    }

    public int StreamsOf(string service)
    {
        lock (_lock)
            return _streams.GetValueOrDefault(service)?.Count(s => s.AcceptsTaps) ?? 0;
    }

    /// <returns>False if its proxy has too many.</returns>
    public bool TryAdd(ReportStream stream)
    {
        lock (_lock)
        {
            if (!_streams.TryGetValue(stream.Service, out var streams))
                streams = _streams[stream.Service] = [];
            if (streams.Count(s => s.ProxyId == stream.ProxyId && s.Node == stream.Node) >= MaxStreamsPerProxy)
                return false;
            streams.Add(stream);
            if (TapsOf(stream.Service) is { Taps.Count: > 0 } taps)
                stream.SetTaps(taps);
            return true;
        }
    }

    public void Remove(ReportStream stream)
    {
        lock (_lock)
        {
            if (_streams[stream.Service].Remove(stream) && _streams[stream.Service].Count == 0)
                _streams.Remove(stream.Service);
        }
    }

    /// <summary>Tells the proxies of a service now how often to report, instead of with their next acknowledgment.</summary>
    public void AnnouncePace(string service)
    {
        lock (_lock)
            _streams.GetValueOrDefault(service)?.ForEach(stream => stream.Wake());
    }

    /// <returns>Null if there are too many.</returns>
    public Tap? Open(string service, TapRequest request)
    {
        lock (_lock)
        {
            if (_taps.TryGetValue(request.Id, out var tap))
                return tap;
            if (_taps.Count >= MaxTaps || _taps.Values.Count(t => t.Service == service) >= MaxTapsPerService)
                return null;
            tap = _taps[request.Id] = new Tap(service, request, time);
            Announce(service);
            return tap;
        }
    }

    public void Close(Tap tap)
    {
        lock (_lock)
        {
            if (_taps.Remove(tap.Request.Id))
                Announce(tap.Service);
        }
    }

    /// <summary>Ends the taps of other servers that no longer poll.</summary>
    public void CloseAbandoned()
    {
        lock (_lock)
            _taps.Values.Where(t => t.PolledAt is { } polled && time.GetElapsedTime(polled) > Lease).ToList().ForEach(Close);
    }

    public void Publish(ReportStream from, TapEvent e)
    {
        Tap? tap;
        lock (_lock)
            tap = _taps.GetValueOrDefault(e.Tap);
        if (tap?.Service == from.Service)
            tap.Offer(from.ProxyId, e);
    }

    /// <summary>Serves <see cref="TapPoll"/>.</summary>
    public byte[] OnPoll(ReadOnlyMemory<byte> body)
    {
        var poll = TapPoll.Parser.ParseFrom(body.Span);
        var batch = new TapBatch { Proxies = 0 };
        lock (_lock)
        {
            if (Open(poll.Service, poll.Tap) is { } tap)
            {
                (tap.PolledAt, batch.Proxies) = (time.GetTimestamp(), (uint)StreamsOf(poll.Service));
                while (batch.Events.Count < Tap.QueueLength && tap.Events.TryRead(out var e))
                    batch.Events.Add(e);
            }
        }

        return batch.ToByteArray();
    }

    private void Announce(string service)
    {
        var taps = TapsOf(service);
        _streams.GetValueOrDefault(service)?.ForEach(s => s.SetTaps(taps));
    }

    /// <summary>Each proxy gets a few times its share of a tap's rate, because traffic is uneven.</summary>
    private TapSet TapsOf(string service)
    {
        var set = new TapSet();
        foreach (var tap in _taps.Values.Where(t => t.Service == service))
        {
            var rate = tap.Request.MaxPerSecond;
            set.Taps.Add(new TapRequest(tap.Request) { MaxPerSecond = Math.Min(rate, (4 * rate / (uint)(StreamsOf(service) + 1)) + 1) });
        }

        return set;
    }
}
