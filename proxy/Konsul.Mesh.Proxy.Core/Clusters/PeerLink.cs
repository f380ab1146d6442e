using System.Net.Security;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// The connections to one endpoint under one set of credentials. Reference counted: the endpoint holds a reference until it retires the
/// link, and so does each active request. A certificate renewal therefore closes old connections only after their last request.
/// </summary>
internal sealed class PeerLink
{
    /// <summary>Prefix of request URIs. The link decides where a request goes, so the host is a placeholder.</summary>
    public const string PeerPrefix = "http://peer";

    private readonly EndpointState _endpoint;
    private readonly CircuitBreaker _circuit;
    private readonly MuxLinks? _links;
    private readonly MuxLinks? _tcp;
    private readonly Http1ConnectionPool? _streams;
    private readonly HttpMessageInvoker? _muxed;
    private readonly Lazy<(Http2ConnectionPool Pool, HttpMessageInvoker Invoker)> _http2;
    private readonly Lazy<(Http1ConnectionPool Pool, HttpMessageInvoker Invoker)> _http1;
    private readonly Lazy<DialQueue> _dedicated;
    private int _references = 1;
    private int _dials;
    private volatile bool _isOpen;

    public PeerLink(
        EndpointState endpoint, PeerCredentials credentials, ProxyEngineOptions options, SocketTransport sockets, TimeProvider time)
    {
        (_endpoint, _circuit, Credentials) = (endpoint, endpoint.Cluster.Circuit, credentials);
        var pool = options.ToPoolOptions();
        if (endpoint.Target.Outside is null)
        {
            var slots = options.ConnectionsPerPeer == 1 ? 1 : Math.Max(options.EventLoops, options.ConnectionsPerPeer);
            var links = Links(slots, TlsRules.Kmux, fallback: SslApplicationProtocol.Http2);
            var streams = new Http1ConnectionPool(pool with { MaxIdleConnections = int.MaxValue }, links.OpenAsync, time)
            {
                Nearest = () => links.Nearest,
                TryOpen = links.TryOpenNearest,
            };
            links.Leaving = streams.CloseStale;
            _streams = streams;
            _muxed = Counted(new MuxHandler(links, new HttpMessageInvoker(streams), () => Http2, NeedsHttp2));
            _links = links;
            _tcp = options.UseKmux ? Links(options.ConnectionsPerPeer, TlsRules.KmuxTcp, fallback: TlsRules.KonsulTcp) : null;
        }

        var lifetime = endpoint.Target.Outside is null ? Timeout.InfiniteTimeSpan : options.ExternalConnectionLifetime;
        _http2 = new(() =>
        {
            var handler = new Http2ConnectionPool(
                pool, options.ConnectionsPerPeer, c => _links?.ConnectFallbackAsync(c) ?? DialAsync(SslApplicationProtocol.Http2, c), time)
            {
                IdleTimeout = options.PeerIdleTimeout,
                Lifetime = lifetime,
                IsHttps = endpoint.Target.Outside?.UsesTls() == true,
            };
            return (handler, _links is null ? Counted(handler) : new HttpMessageInvoker(handler));
        });
        _dedicated = new(() => new DialQueue());
        _http1 = new(() =>
        {
            var handler = new Http1ConnectionPool(pool, ConnectHttp1Async, time)
            {
                Lifetime = lifetime,
            };
            return (handler, new HttpMessageInvoker(handler));
        });

        MuxLinks Links(int slots, SslApplicationProtocol protocol, SslApplicationProtocol fallback) => new(
            slots, protocol, c => DialAsync(fallback, c, options.UseKmux ? protocol : null),
            sockets, options.Links, options.EventLoops, time);
    }

    public PeerCredentials Credentials { get; }

    /// <summary>For TCP connections that need a TLS connection each.</summary>
    public DialQueue Dedicated => _dedicated.Value;

    /// <summary>Connections opened or tried so far. A request during which it grew has waited for a handshake.</summary>
    public int Dials => Volatile.Read(ref _dials);

    /// <summary>Whether the last connection for requests could be opened, and none is being opened.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>For ordinary requests: kmux/1 or HTTP/2.</summary>
    public HttpMessageInvoker Streams => _muxed ?? Http2;

    /// <summary>Always HTTP/1.1: for upgrades, pinned connections, and apps without a sidecar.</summary>
    public HttpMessageInvoker Http1 => _http1.Value.Invoker;

    private HttpMessageInvoker Http2 => _http2.Value.Invoker;

    /// <summary>
    /// Opens a kmux stream for a TCP connection, or a dedicated connection if the peer lacks kmux or bulk traffic is expected.
    /// </summary>
    /// <inheritdoc cref="DialQueue.DialAsync"/>
    public async ValueTask<Stream> ConnectTcpAsync(bool isDedicated, Func<bool> hasLeft)
    {
        if (_tcp is { LacksKmux: false } && !isDedicated)
        {
            try
            {
                return await _tcp.OpenAsync(default);
            }
            catch (UnprocessedException)
            {
                // The peer lacks kmux. One waiter gets the connection from that handshake.
                if (_tcp.TakeFallback() is { } found)
                {
                    return found;
                }
            }
        }

        return await Dedicated.DialAsync(() => DialAsync(TlsRules.KonsulTcp, default).AsTask(), hasLeft);
    }

    /// <summary>Whether a request that goes straight to an app, and not to its sidecar, must be HTTP/2.</summary>
    public bool AppNeedsHttp2(bool isGrpc) => NeedsHttp2(isGrpc, isFromHttp2: false);

    /// <summary>For a request that the proxy makes itself, whether the endpoint is a sidecar or an app.</summary>
    public HttpMessageInvoker InvokerFor(bool isGrpc) => _links is null && !AppNeedsHttp2(isGrpc) ? Http1 : Streams;

    /// <summary>Counts a request as pending if the endpoint has no open connection.</summary>
    /// <returns>The circuit breaker on which to end the wait; null if the request is not counted.</returns>
    /// <exception cref="DialException">Too many requests are waiting.</exception>
    public CircuitBreaker? BeginWait() =>
        IsOpen ? null
        : _circuit.TryWait() ? _circuit
        : throw new DialException("Too many requests are pending a connection.") { IsOverflow = true };

    /// <summary>The pool for a request, if that is known without connecting: that of an open kmux link, or of an app.</summary>
    public HttpMessageHandler? KnownPool(bool isGrpc) => _links is { IsOpen: true } ? _streams
        : _endpoint.Target.Outside is null ? null
        : AppNeedsHttp2(isGrpc) ? _http2.Value.Pool
        : _http1.Value.Pool;

    /// <summary>The pool behind <see cref="Streams"/>. Connects if the peer's protocol is not known yet.</summary>
    /// <exception cref="DialException">The peer cannot be reached.</exception>
    public async ValueTask<HttpMessageHandler> SelectPoolAsync(bool isGrpc, bool isFromHttp2, CancellationToken cancellation) =>
        _links is null ? KnownPool(isGrpc) ?? _http2.Value.Pool
        : await _links.CarriesAsync(NeedsHttp2(isGrpc, isFromHttp2), cancellation) ? _streams! : _http2.Value.Pool;

    public bool TryAcquire()
    {
        var seen = Volatile.Read(ref _references);
        while (seen > 0)
        {
            var before = Interlocked.CompareExchange(ref _references, seen + 1, seen);
            if (before == seen)
            {
                return true;
            }

            seen = before;
        }

        return false;
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) != 0)
        {
            return;
        }

        _muxed?.Dispose();
        _links?.Dispose();
        _tcp?.Dispose();
        (_http2.IsValueCreated ? Http2 : null)?.Dispose();
        (_http1.IsValueCreated ? Http1 : null)?.Dispose();
    }

    /// <summary>Whether an app that gets this proxy's bytes unchanged must get HTTP/2.</summary>
    private bool NeedsHttp2(bool isGrpc, bool isFromHttp2) => _endpoint.Cluster.Model.Config.Protocol switch
    {
        ServiceProtocol.Http2 or ServiceProtocol.Grpc => true,
        ServiceProtocol.Auto => isGrpc || isFromHttp2,
        _ => isGrpc,
    };

    private bool NeedsHttp2(HttpRequestMessage request)
    {
        var type = request.Content?.Headers.ContentType?.MediaType ?? "";
        var isGrpc = type == "application/grpc" || type.StartsWith("application/grpc+", StringComparison.Ordinal);
        return NeedsHttp2(isGrpc, isFromHttp2: request.Headers.NonValidated.Contains(Http2Hint.Name));
    }

    /// <summary>Opens a stream on an open link, or else a dedicated connection.</summary>
    /// <exception cref="DialException">The peer cannot be reached.</exception>
    private ValueTask<Stream> ConnectHttp1Async(CancellationToken cancellation) =>
        _links?.TryOpen() is { } stream ? new(stream) : DialAsync(SslApplicationProtocol.Http11, cancellation);

    private HttpMessageInvoker Counted(HttpMessageHandler handler) => new(new PendingRequestLimiter(handler, this));

    private async ValueTask<Stream> DialAsync(
        SslApplicationProtocol protocol, CancellationToken cancellation, SslApplicationProtocol? preferred = null)
    {
        Interlocked.Increment(ref _dials);
        var isShared = protocol == SslApplicationProtocol.Http2;
        _isOpen &= !isShared;
        var stream = await _endpoint.DialAsync(Credentials, protocol, cancellation, preferred);
        _isOpen |= isShared;
        return stream;
    }
}
