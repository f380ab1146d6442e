using System.Threading.Channels;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>One proxy's open report stream, and what the server has yet to send on it. Thread-safe.</summary>
/// <param name="node">The proxy's catalog node.</param>
/// <param name="proxyId">Its service ID.</param>
/// <param name="service">The service that it stands for.</param>
/// <param name="reauthorize">Throws if the stream may not continue.</param>
internal sealed class ReportStream(string node, string proxyId, string service, Action reauthorize)
{
    private readonly Channel<bool> _due = Channel.CreateBounded<bool>(new BoundedChannelOptions(1)
    {
        FullMode = BoundedChannelFullMode.DropWrite,
    });

    private readonly Lock _lock = new();
    private ulong _acknowledged;
    private TapSet? _taps;
    private KeepaliveAck? _keepalive;
    private bool _asksForRateLimits;
    private RateLimitsReport? _rateLimits;

    public string Node => node;

    public string ProxyId => proxyId;

    public string Service => service;

    /// <summary>False if the proxy reports no traffic.</summary>
    public bool AcceptsTaps { get; init; } = true;

    /// <summary>The answer to the last <see cref="AskForRateLimits"/>; null until it arrives.</summary>
    public RateLimitsReport? RateLimits
    {
        get => Volatile.Read(ref _rateLimits);
        set => Volatile.Write(ref _rateLimits, value);
    }

    public void AskForRateLimits()
    {
        RateLimits = null;
        Volatile.Write(ref _asksForRateLimits, true);
        Wake();
    }

    public void Reauthorize()
    {
        lock (_lock)
            reauthorize();
    }

    /// <summary>Sends both in one message, or nothing if both are null.</summary>
    public void Acknowledge(ulong? sequence, KeepaliveAck? keepalive)
    {
        if (sequence is { } stored)
            Volatile.Write(ref _acknowledged, stored);
        if (keepalive is not null)
            Volatile.Write(ref _keepalive, keepalive);
        if (sequence is not null || keepalive is not null)
            _due.Writer.TryWrite(true);
    }

    public void SetTaps(TapSet taps)
    {
        if (!AcceptsTaps)
            return;
        Volatile.Write(ref _taps, taps);
        _due.Writer.TryWrite(true);
    }

    /// <summary>Sends a message even if nothing is to be acknowledged.</summary>
    public void Wake() => _due.Writer.TryWrite(true);

    /// <summary>Makes <see cref="NextAsync"/> throw <paramref name="error"/>, or return null without one.</summary>
    public void End(Exception? error) => _due.Writer.TryComplete(error);

    /// <summary>Waits for something to send. Changes coalesce, so a slow reader holds no queue.</summary>
    public async ValueTask<ReportControl?> NextAsync(CancellationToken cancellationToken) =>
        await _due.Reader.WaitToReadAsync(cancellationToken) ? Take() : null;

    public ReportControl Take()
    {
        _due.Reader.TryRead(out _);
        return new ReportControl
        {
            Acknowledged = Volatile.Read(ref _acknowledged),
            Taps = Interlocked.Exchange(ref _taps, null),
            Keepalive = Interlocked.Exchange(ref _keepalive, null),
            DescribeRateLimits = Interlocked.Exchange(ref _asksForRateLimits, false),
        };
    }
}
