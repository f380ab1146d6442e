using System.Globalization;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Serves a peer's kmux/1 link: each stream is one HTTP/1.1 connection, and all share the peer's identity.</summary>
internal sealed class MuxHttpServer : IDisposable
{
    private readonly KestrelHost _http;
    private readonly TimeProvider _time;
    private readonly SocketStream _socket;
    private readonly string _id;
    private readonly MuxConnection _link;
    private ConnectionState? _peer;
    private RequestPipeline? _pipeline;
    private int _streams;

    /// <param name="socket">Not owned.</param>
    /// <param name="tls">The decrypted stream; owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    /// <param name="renew">Serves a certificate renewal stream.</param>
    public MuxHttpServer(
        KestrelHost http, SocketStream socket, Stream tls, string id, MuxOptions link, TimeProvider time, Action<MuxStream> renew)
    {
        (_http, _socket, _id, _time) = (http, socket, id, time);
        _link = new MuxConnection(tls, link, time, Accept) { AcceptRenewal = renew };
    }

    /// <summary>Aborts the link.</summary>
    public void Dispose() => _link.Dispose();

    public async Task ServeAsync(ConnectionState peer, RequestPipeline pipeline)
    {
        (_peer, _pipeline) = (peer, pipeline);
        await _http.ServeAsync(_link);
        if (_link.Failure == MuxCode.Flood)
        {
            peer.Listener.CountFlood();
        }
    }

    private void Accept(MuxStream stream)
    {
        var connection = new StreamConnection(stream, _socket, string.Create(CultureInfo.InvariantCulture, $"{_id}-{++_streams}"), _time);
        _ = _http.ServeAsync(connection, _peer!, isHttp2: false, _pipeline);
    }
}
