using System.Globalization;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.FastLane;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Serves a peer's link: each of its streams is a connection of its own to the HTTP engine, and all are the one peer's.</summary>
internal sealed class PeerLinkServer : IDisposable
{
    private readonly EngineContext _engine;
    private readonly HttpEngine _http;
    private readonly AppPool _app;
    private readonly Socket _socket;
    private readonly string _id;
    private readonly MuxConnection _link;
    private ConnectionState? _peer;
    private AppLane? _lane;
    private int _streams;

    /// <param name="engine">Shared parts.</param>
    /// <param name="http">For the streams.</param>
    /// <param name="app">For what is plain upon them.</param>
    /// <param name="socket">Not owned.</param>
    /// <param name="tls">The decrypted view of it; owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    public PeerLinkServer(EngineContext engine, HttpEngine http, AppPool app, Socket socket, Stream tls, string id)
    {
        (_engine, _http, _app, _socket, _id) = (engine, http, app, socket, id);
        var limits = new MuxLimits { MaxStreams = Math.Clamp(engine.Options.MaxStreamsPerConnection, MuxLimits.LeastStreams, ushort.MaxValue) };
        _link = new MuxConnection(tls, MuxOptions.Default with { Limits = limits }, engine.Time, Accept);
    }

    /// <summary>Ends it at once.</summary>
    public void Dispose() => _link.Dispose();

    public Task ServeAsync(ConnectionState peer)
    {
        (_peer, _lane) = (peer, new AppLane(_engine, _app, peer));
        return _http.ServeAsync(_link);
    }

    private void Accept(MuxStream stream)
    {
        // Each stream must be made good by a request that is answered, or by time.
        if (!_peer!.GivenUp.TryTake())
        {
            Dispose();
            return;
        }

        var connection = new StreamConnection(stream, _socket, string.Create(CultureInfo.InvariantCulture, $"{_id}-{++_streams}"), _engine.Time);
        _ = _http.ServeAsync(connection, _peer, isHttp2: false, _lane);
    }
}
