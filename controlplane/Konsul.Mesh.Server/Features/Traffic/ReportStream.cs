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

    public string Node => node;

    public string ProxyId => proxyId;

    public string Service => service;

    public void Reauthorize()
    {
        lock (_lock)
            reauthorize();
    }

    public void Acknowledge(ulong sequence)
    {
        Volatile.Write(ref _acknowledged, sequence);
        _due.Writer.TryWrite(true);
    }

    public void SetTaps(TapSet taps)
    {
        Volatile.Write(ref _taps, taps);
        _due.Writer.TryWrite(true);
    }

    /// <summary>Makes <see cref="NextAsync"/> throw <paramref name="error"/>, or return null without one.</summary>
    public void End(Exception? error) => _due.Writer.TryComplete(error);

    /// <summary>Waits for something to send. Changes coalesce, so a slow reader holds no queue.</summary>
    public async ValueTask<ReportControl?> NextAsync(CancellationToken cancellationToken) =>
        await _due.Reader.WaitToReadAsync(cancellationToken) && _due.Reader.TryRead(out _)
            ? new ReportControl { Acknowledged = Volatile.Read(ref _acknowledged), Taps = Interlocked.Exchange(ref _taps, null) }
            : null;
}
