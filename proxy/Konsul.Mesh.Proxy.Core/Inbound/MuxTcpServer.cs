using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Serves a peer's kmux-tcp/1 link: each stream is one TCP connection.</summary>
internal sealed class MuxTcpServer : IDisposable
{
    private readonly KestrelHost _http;
    private readonly ListenerState _listener;
    private readonly MuxConnection _link;
    private readonly BufferBudget _buffers;
    private Func<Stream, Task>? _serve;

    /// <param name="http">Tells the peer when the proxy stops.</param>
    /// <param name="listener">Counts the streams.</param>
    /// <param name="tls">The decrypted connection; owned.</param>
    /// <param name="renew">Serves a certificate renewal stream.</param>
    public MuxTcpServer(KestrelHost http, ListenerState listener, Stream tls, MuxOptions link, TimeProvider time, Action<MuxStream> renew)
    {
        (_http, _listener) = (http, listener);
        _buffers = link.Limits.Buffers;
        _link = new MuxConnection(tls, link, time, stream => _ = ServeAsync(stream))
        {
            Kind = MuxStream.Tcp,
            AcceptRenewal = renew,
        };
    }

    /// <summary>Whose share of the memory the streams take.</summary>
    public required ClientKey Client { get; init; }

    /// <summary>Aborts the link.</summary>
    public void Dispose() => _link.Dispose();

    /// <param name="serve">Serves one stream to its end.</param>
    public async Task ServeAsync(Func<Stream, Task> serve)
    {
        _serve = serve;
        await _listener.ServeUncountedAsync(() => _http.ServeAsync(_link));
        if (_link.Failure == MuxCode.Flood)
        {
            _listener.CountFlood();
        }
    }

    private async Task ServeAsync(MuxStream stream)
    {
        using var share = _listener.ConnectionMemory.TryAddPeer(Client, ConnectionShares.PlainCost, stream.Reset);
        if (share is null || !await TryServeAsync(stream))
        {
            stream.Refuse();
        }

        await stream.DisposeAsync();
    }

    /// <returns>False when the connection or memory limit is reached.</returns>
    private async Task<bool> TryServeAsync(MuxStream stream)
    {
        // Where connections are what takes the memory, the shares have already refused the client with the most of them.
        var isShort = _buffers.Pressure > Pressure.None && !_listener.ConnectionMemory.IsCrowded;
        using var call = isShort ? _buffers.Calls.TryOpen(Client, destination: null) : null;
        return (!isShort || call is not null) && await _listener.TryServeAsync(() => _serve!(stream));
    }
}
