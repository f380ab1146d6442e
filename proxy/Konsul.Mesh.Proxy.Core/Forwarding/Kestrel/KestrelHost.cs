using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>
/// One Kestrel server for all listeners. It owns no sockets: handlers pass it connections that are already accepted and decrypted.
/// </summary>
internal sealed class KestrelHost : IAsyncDisposable
{
    /// <summary>A client that has paused for so long hardly begins again in the very moment in which its connection is closed.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    /// <summary>For those who have just connected to say what they want, on a machine that is busy with starting their next server.</summary>
    private static readonly TimeSpan FirstRequestTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>More than a sidecar adds to a request, pseudo headers of HTTP/2 included.</summary>
    private const int OwnFields = 16;
    private readonly VirtualListenerFactory _transport = new();
    private readonly ServiceProvider _services = new ServiceCollection().BuildServiceProvider();
    private readonly KestrelServer _server;
    private readonly ProxyEngineOptions _options;
    private readonly DrainState _drain;
    private readonly PendingConnections _pending;
    private readonly RequestReporter _reporter;
    private readonly TimeProvider _time;
    private readonly PendingConnections _http1 = new();

    /// <summary>Connections of which only the fast path knows. Kestrel must be there as long as one of them may need it.</summary>
    private readonly PendingConnections _fastPathOnly = new();

    /// <summary>Connections end after their present requests.</summary>
    private readonly CancellationTokenSource _closing = new();

    /// <summary>They end now.</summary>
    private readonly CancellationTokenSource _aborting = new();
    private readonly HashSet<MuxConnection> _links = [];
    private int _stopped;

    public KestrelHost(
        ProxyEngineOptions options, DrainState drain, PendingConnections pending, RequestReporter reporter, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_options, _drain, _pending, _reporter, _time) = (options, drain, pending, reporter, time);

        // Else a line may end with LF alone, which others take for a part of it.
        AppContext.SetSwitch("Microsoft.AspNetCore.Server.Kestrel.DisableHttp1LineFeedTerminators", true);
        var kestrel = new KestrelServerOptions
        {
            AddServerHeader = false,

            // Foreign HTTP/2 peers name the scheme of the hop (https), our own that of the app (http).
            AllowAlternateSchemes = true,
            AllowSynchronousIO = false,
            ApplicationServices = _services,
            RequestHeaderEncodingSelector = static _ => System.Text.Encoding.Latin1,
            ResponseHeaderEncodingSelector = static _ => System.Text.Encoding.Latin1,
        };
        var limits = kestrel.Limits;
        limits.KeepAliveTimeout = options.ClientKeepAlive;
        limits.MaxRequestBodySize = null;
        limits.MaxRequestLineSize = Math.Min(options.MaxRequestHeadBytes, options.MaxRequestLineBytes);

        // What a sidecar takes of its app must not be too much for the next one, where HTTP/2 counts the request line, too, and 32 bytes more for each field.
        limits.MaxRequestHeaderCount = options.MaxRequestHeaderCount + OwnFields;
        limits.MaxRequestHeadersTotalSize = options.MaxRequestHeadBytes + limits.MaxRequestLineSize + (32 * limits.MaxRequestHeaderCount);

        // Slow clients and servers are the application's affair: streams, long polls.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
        limits.RequestHeadersTimeout = options.RequestHeadTimeout;
        limits.Http2.InitialConnectionWindowSize = 4 * 1024 * 1024;
        limits.Http2.InitialStreamWindowSize = 1024 * 1024;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(15);
        limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(5);

        // A longer field is no refused request but the end of the connection, with all others on it.
        limits.Http2.MaxRequestHeaderFieldSize = limits.MaxRequestHeadersTotalSize;
        limits.Http2.MaxStreamsPerConnection = options.MaxStreamsPerConnection;
        kestrel.ConfigureEndpointDefaults(listen => listen.Use(next => connection => AroundAsync(connection, next)));
        kestrel.Listen(VirtualEndPoint.Http1, listen => listen.Protocols = HttpProtocols.Http1);
        kestrel.Listen(VirtualEndPoint.Http2, listen => listen.Protocols = HttpProtocols.Http2);
        _server = new KestrelServer(Options.Create(kestrel), _transport, loggers);
    }

    public Task StartAsync(IHttpApplication<RequestContext> application, CancellationToken cancellation) =>
        _server.StartAsync(application, cancellation);

    /// <summary>Completes when the connection is over.</summary>
    /// <param name="connection">Owned.</param>
    /// <param name="state">Whose it is.</param>
    /// <param name="isHttp2">Which parser it needs.</param>
    /// <param name="upstream">
    /// Set where plain requests may take the fast path. Kestrel gets such a connection with the first request that needs it, and most
    /// never: it would cost 5 KB and two changes of threads.
    /// </param>
    public async Task ServeAsync(StreamConnection connection, ConnectionState state, bool isHttp2, FastPathUpstream? upstream = null)
    {
        using var counted = isHttp2 ? null : _http1.Add();
        using var lane = isHttp2 || upstream is null || !FastPathConnection.IsEnabled(_options) ? null
            : new FastPathConnection(connection, state, upstream, _fastPathOnly.Add(), _options, _drain, _reporter, _time);
        connection.Interceptor = lane;
        if (!_closing.IsCancellationRequested && (lane is null || await NeedsKestrelAsync(connection).ConfigureAwait(false)))
        {
            using var affinity = new ConnectionAffinity(_time);
            connection.Features.Set(state);
            connection.Features.Set(affinity);
            connection.Transport = isHttp2 ? connection : new RequestLineReader(connection);
            if ((isHttp2 ? _transport.Http2 : _transport.Http1).TryHand(connection))
            {
                await connection.Done.ConfigureAwait(false);
                return;
            }
        }

        await connection.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Carries a peer's link, whose streams come one by one, until it is over. Its peer is told when the engine stops.</summary>
    public async Task ServeAsync(MuxConnection link)
    {
        lock (_links)
        {
            _links.Add(link);
        }

        if (_drain.IsDraining)
        {
            link.Leave();
        }

        await link.RunAsync().ConfigureAwait(false);
        lock (_links)
        {
            _links.Remove(link);
        }
    }

    /// <summary>
    /// No new connection, GOAWAY and Connection: close on the open ones; what is left at <paramref name="limit"/> is cut. Whoever closes a connection
    /// of HTTP/1.1 between two requests cannot know whether the next one is on its way. So its next response says that it ends, and only
    /// what had none for a second is closed without. Who has just connected is served first.
    /// </summary>
    public async Task StopAsync(CancellationToken limit)
    {
        if (Interlocked.Exchange(ref _stopped, 1) != 0)
        {
            return;
        }

        _drain.Start();
        LeaveLinks();
        var began = _time.GetTimestamp();
        await WhileAsync(() => _time.GetElapsedTime(began) is var waited
            && ((_http1.Count > 0 && waited < IdleAfter) || (_pending.Count > 0 && waited < FirstRequestTimeout))).ConfigureAwait(false);
        await _closing.CancelAsync().ConfigureAwait(false);
        await WhileAsync(() => _fastPathOnly.Count > 0).ConfigureAwait(false);
        await _aborting.CancelAsync().ConfigureAwait(false);
        await _server.StopAsync(limit).ConfigureAwait(false);

        async Task WhileAsync(Func<bool> waits)
        {
            while (!limit.IsCancellationRequested && waits())
            {
                await Task.Delay(PollInterval, _time, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Waits in the parser's place while the fast path answers.</summary>
    /// <returns>False when the connection is over, was idle for too long, or is to be closed.</returns>
    private async ValueTask<bool> NeedsKestrelAsync(StreamConnection connection)
    {
        using var closing = _closing.Token.UnsafeRegister(static c => ((StreamConnection)c!).Input.CancelPendingRead(), connection);
        using var cutting = _aborting.Token.UnsafeRegister(static c => ((StreamConnection)c!).Abort(), connection);
        try
        {
            var unread = (await connection.Input.ReadAsync().ConfigureAwait(false)).Buffer;
            if (!unread.IsEmpty)
            {
                connection.Input.AdvanceTo(unread.Start);
            }

            return !unread.IsEmpty;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Around each connection of Kestrel, which begins them on the thread pool.</summary>
    private async Task AroundAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        // Else its first request would open links and connections for another loop than all later ones need.
        await new LoopSwitch(((StreamConnection)connection).Loop);

        // Kestrel would close it only when it stops, which waits for the fast path's last request. It is told once it has begun to read: a
        // request that the fast path has sent already would else be lost.
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        var serving = serve(connection);
        using var closing = _closing.Token.UnsafeRegister(static l => ((IConnectionLifetimeNotificationFeature)l!).RequestClose(), lifetime);
        await serving.ConfigureAwait(false);
    }

    private void LeaveLinks()
    {
        MuxConnection[] links;
        lock (_links)
        {
            links = [.. _links];
        }

        foreach (var link in links)
        {
            link.Leave();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
        _server.Dispose();
        await _services.DisposeAsync().ConfigureAwait(false);
    }
}
