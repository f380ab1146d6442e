using System.Threading.Channels;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The events of one tap on their way to its client. Those beyond its rate or its queue are counted as skipped.</summary>
internal sealed class Tap(string service, TapRequest request, TimeProvider time)
{
    public const int QueueLength = 128;
    public const int MaxPath = 1024;

    private const int MaxHeaders = 64;
    private const int MaxHeaderText = 4096;

    private readonly Channel<ProxyTapEvent> _events = Channel.CreateBounded<ProxyTapEvent>(QueueLength);
    private readonly TokenBucket _rate = TokenBucket.ForRate(request.MaxPerSecond, time);
    private ulong _skipped;

    public string Service => service;

    public TapRequest Request => request;

    public ChannelReader<ProxyTapEvent> Events => _events.Reader;

    /// <summary>The timestamp of the last poll, if the client is on another server.</summary>
    public long? PolledAt { get; set; }

    /// <summary>Takes an untrusted event.</summary>
    public void Offer(string proxyId, TapEvent e)
    {
        var skipped = Math.Min(e.Skipped, uint.MaxValue) + Interlocked.Exchange(ref _skipped, 0);
        if (!_rate.TryTake() || !_events.Writer.TryWrite(new ProxyTapEvent { ProxyId = proxyId, Event = Limit(e, skipped) }))
            Interlocked.Add(ref _skipped, skipped + 1);
    }

    private static string Cut(string text, int length) =>
        text.Length <= length ? text : text[..(char.IsHighSurrogate(text[length - 1]) ? length - 1 : length)] + "...";

    private TapEvent Limit(TapEvent e, ulong skipped)
    {
        (e.Skipped, e.StartedAtMs, e.Path) = (skipped, ReportValidator.Time(e.StartedAtMs), Cut(e.Path, MaxPath));
        (e.Source, e.Destination, e.Upstream) = (Cut(e.Source, 257), Cut(e.Destination, 257), Cut(e.Upstream, 257));
        (e.Method, e.Flag, e.TraceId) = (Cut(e.Method, ReportValidator.MaxMethod), Cut(e.Flag, 16), Cut(e.TraceId, 32));
        var left = MaxHeaderText;
        var headers = e.Headers.Take(request.Headers ? MaxHeaders : 0).Select(h => (Name: Cut(h.Key, 128), Value: Cut(h.Value, 512)))
            .TakeWhile(h => (left -= h.Name.Length + h.Value.Length) >= 0).ToList();
        e.Headers.Clear();
        headers.ForEach(h => e.Headers[h.Name] = h.Value);
        return e;
    }
}
