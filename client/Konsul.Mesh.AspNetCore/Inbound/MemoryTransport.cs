using System.Globalization;
using System.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>
/// Gives the app's own Kestrel two endpoints without sockets, and feeds them the engine's connections. So the app's limits, middleware and
/// diagnostics apply to a meshed call as to any other.
/// </summary>
internal sealed class MemoryTransport : IConnectionListenerFactory, IConnectionListenerFactorySelector, IHostedApp
{
    private const string Prefix = "konsul-mesh";

    private static readonly VirtualEndPoint Http1 = new($"{Prefix}-http1");
    private static readonly VirtualEndPoint Http2 = new($"{Prefix}-http2");

    private volatile VirtualListener? _http1;
    private volatile VirtualListener? _http2;
    private long _lastId;

    /// <summary>Names the callers of its connections.</summary>
    public PeerConnection Peers { get; } = new();

    public IPAddress CallerAddress => Runtime.CallerAddress.Value;

    public bool IsBound => _http1 is not null;

    /// <summary>Without TLS there is no ALPN, so each protocol needs an endpoint of its own.</summary>
    /// <remarks>Call it before the app sets its endpoint defaults. Those are for sockets, and may expect TLS or a PROXY header.</remarks>
    public static void AddEndpoints(KestrelServerOptions kestrel)
    {
        kestrel.Listen(Http1, endpoint => endpoint.Protocols = HttpProtocols.Http1);
        kestrel.Listen(Http2, endpoint => endpoint.Protocols = HttpProtocols.Http2);
    }

    /// <param name="address">One of the addresses that the server reports.</param>
    public static bool IsOwnAddress(string address) => address.Contains($"//{Prefix}-", StringComparison.Ordinal);

    public bool CanBind(EndPoint endpoint) => endpoint == Http1 || endpoint == Http2;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = new VirtualListener(endpoint);
        if (endpoint == Http2)
        {
            _http2 = listener;
        }
        else
        {
            _http1 = listener;
        }

        return new ValueTask<IConnectionListener>(listener);
    }

    public bool TryAccept(MemorySocket connection, bool isHttp2, bool isFromPeers)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"mesh-{Interlocked.Increment(ref _lastId)}");
        var accepted = new StreamConnection(connection, connection, id, shared: false, TimeProvider.System)
        {
            // It would otherwise be unmapped.
            RemoteEndPoint = connection.RemoteEndPoint,
        };

        // As on Kestrel's own sockets, the end of the input always means that the client has gone.
        accepted.BeginRequest(grace: TimeSpan.Zero);
        connection.OnPeerEnded = accepted.SignalClosed;
        ConnectionFeatures.AddTo(accepted);
        accepted.Features.Set(isFromPeers ? Peers : null);
        return (isHttp2 ? _http2 : _http1)?.TryEnqueue(accepted) == true;
    }
}
