using System.IO.Pipelines;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>One Kestrel server for all listeners. It owns no sockets: it is handed connections that are accepted and decrypted.</summary>
/// <remarks>It starts with its first connection. Many proxies never need it, and its heartbeat wakes a thread every second.</remarks>
internal sealed class EmbeddedKestrel : IAsyncDisposable
{
    private readonly VirtualListenerFactory _transport = new();
    private readonly ServiceProvider _services = new ServiceCollection().BuildServiceProvider();
    private readonly KestrelServer _server;
    private readonly RequestReporter _reporter;
    private readonly TimeProvider _time;
    private readonly CancellationToken _closing;
    private readonly Lock _lock = new();
    private IHttpApplication<RequestContext>? _application;
    private Task? _starting;

    /// <summary>Once <paramref name="closing"/> is canceled, connections end after their current requests.</summary>
    public EmbeddedKestrel(
        ProxyEngineOptions options, RequestReporter reporter, TimeProvider time, ILoggerFactory loggers, CancellationToken closing)
    {
        (_reporter, _time, _closing) = (reporter, time, closing);
        var kestrel = new KestrelServerOptions
        {
            AddServerHeader = false,

            // Third-party HTTP/2 peers send the hop's scheme (https); our sidecars send the app's (http).
            AllowAlternateSchemes = true,
            AllowSynchronousIO = false,
            ApplicationServices = _services,
            RequestHeaderEncodingSelector = static _ => System.Text.Encoding.Latin1,
            ResponseHeaderEncodingSelector = static _ => System.Text.Encoding.Latin1,
        };
        var (limits, shared) = (kestrel.Limits, Http2Host.PublicLimitsOf(options));
        limits.KeepAliveTimeout = shared.IdleTimeout;
        limits.MaxRequestBodySize = null;
        limits.MaxRequestLineSize = shared.MaxRequestLineBytes;
        limits.MaxRequestHeaderCount = shared.MaxHeaderCount;
        limits.MaxRequestHeadersTotalSize = shared.MaxHeadBytes;

        // No minimum data rates: streams and long polls are legitimately slow.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
        limits.RequestHeadersTimeout = shared.HeadTimeout;
        limits.Http2.InitialConnectionWindowSize = options.Buffers.InitialWindow(shared.ConnectionWindow, divisor: 64);
        limits.Http2.InitialStreamWindowSize = options.Buffers.InitialWindow(shared.StreamWindow, divisor: 512);

        // Exceeding this limit fails the whole connection, not just the request.
        limits.Http2.MaxRequestHeaderFieldSize = limits.MaxRequestHeadersTotalSize;
        limits.Http2.MaxStreamsPerConnection = shared.MaxStreams;
        kestrel.ConfigureEndpointDefaults(listen => listen.Use(next => connection => AroundAsync(connection, next)));
        kestrel.Listen(VirtualEndPoint.Http1, listen => listen.Protocols = HttpProtocols.Http1);
        kestrel.Listen(VirtualEndPoint.Http2, listen => listen.Protocols = HttpProtocols.Http2);
        _server = new KestrelServer(Options.Create(kestrel), _transport, loggers);
    }

    public UpgradedConnections Upgraded { get; } = new();

    /// <summary>Call it before the first connection.</summary>
    public void Use(IHttpApplication<RequestContext> application) => _application = application;

    /// <summary>Takes ownership of the connection, and completes when it is over or has been upgraded.</summary>
    /// <returns>The tunnel of an upgraded connection, which the caller must run and then remove from <see cref="Upgraded"/>.</returns>
    public async Task<Tunnel?> ServeAsync(StreamConnection connection, ConnectionState state, bool isHttp2)
    {
        using var affinity = new ConnectionAffinity(_time);
        var requestLines = isHttp2 ? null : new RequestLineReader(connection);
        var lent = new LentConnection(connection, requestLines ?? (IDuplexPipe)connection, Upgraded);
        lent.Features.Set(state);
        lent.Features.Set(affinity);
        lent.Features.Set(requestLines);
        if (isHttp2)
        {
            state.Drain = lent.RequestClose;
        }
        else if (state is { Peer: not null, IsLink: false })
        {
            state.CloseWhenIdle = lent.RequestClose;
        }

        var isAccepted = TryEnqueue(lent, isHttp2 ? _transport.Http2 : _transport.Http1);
        await _starting!;
        await (isAccepted ? lent.Returned : lent.DisposeAsync().AsTask());

        // A tunnel must not keep Kestrel's objects alive.
        state.CloseWhenIdle = null;

        // Kestrel has answered input that is not HTTP/1.x by itself.
        if (requestLines is { HasUnparsedInput: true })
        {
            _reporter.RecordUnparsable(state);
        }

        return lent.Tunnel;
    }

    /// <summary>Waits for the open connections, and aborts those that are left at <paramref name="limit"/>.</summary>
    public async Task StopAsync(CancellationToken limit)
    {
        await PreventStartAsync();
        await _server.StopAsync(limit);
        await Upgraded.StopAsync(limit);
    }

    public async ValueTask DisposeAsync()
    {
        await PreventStartAsync();
        _server.Dispose();
        await _services.DisposeAsync();
    }

    /// <summary>Under the lock, so that a stop finds either no connection or a server that will serve it.</summary>
    private bool TryEnqueue(LentConnection connection, VirtualListener listener)
    {
        lock (_lock)
        {
            if (_starting is null)
            {
                // Off the event loop, and without the execution context of the connection that happens to be first.
                using var suppressed = ExecutionContext.SuppressFlow();
                _starting = Task.Run(() => _server.StartAsync(_application!, CancellationToken.None));
            }

            return listener.TryEnqueue(connection);
        }
    }

    /// <summary>Waits for a start that has begun. Without one, it closes the listeners, which then refuse connections.</summary>
    private async Task PreventStartAsync()
    {
        lock (_lock)
        {
            _starting ??= Task.WhenAll(_transport.Http1.UnbindAsync().AsTask(), _transport.Http2.UnbindAsync().AsTask());
        }

        await _starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Connection middleware. Kestrel invokes it on the thread pool.</summary>
    private async Task AroundAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        // Otherwise the first request would open upstream connections on a different loop from later requests.
        await new LoopSwitch(((LentConnection)connection).Connection.Loop);

        // Kestrel closes connections only when it stops, which waits for the fast path's last request. Register after Kestrel starts
        // reading, or a request that the fast path has already sent would be lost.
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        var serving = serve(connection);
        using var closing = _closing.UnsafeRegister(static l => ((IConnectionLifetimeNotificationFeature)l!).RequestClose(), lifetime);
        await serving;
    }
}
