using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>
/// The HTTP server of all listeners. Handlers pass it connections that are already accepted and decrypted; it dispatches them to the fast
/// path, the HTTP/2 host or Kestrel, and drains them when the proxy stops.
/// </summary>
internal sealed class KestrelHost : IAsyncDisposable
{
    /// <summary>A client that has been idle this long is unlikely to send a request just as its connection closes.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    /// <summary>How long a drain waits for a new connection's first request, allowing for the load of starting a new process.</summary>
    private static readonly TimeSpan FirstRequestTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly EmbeddedKestrel _kestrel;
    private readonly Http2Host _http2;
    private readonly ProxyEngineOptions _options;
    private readonly DrainState _drain;
    private readonly PendingConnections _pending;
    private readonly TimeProvider _time;
    private readonly PendingConnections _http1 = new();

    /// <summary>Connections not yet passed to Kestrel, which must keep running while any of them may fall back.</summary>
    private readonly PendingConnections _fastPathOnly = new();

    /// <summary>Connections end after their present requests.</summary>
    private readonly CancellationTokenSource _closing = new();

    /// <summary>Aborts all connections.</summary>
    private readonly CancellationTokenSource _aborting = new();
    private readonly HashSet<MuxConnection> _links = [];
    private int _stopped;

    public KestrelHost(
        ProxyEngineOptions options, DrainState drain, PendingConnections pending, RequestReporter reporter, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_options, _drain, _pending, _time) = (options, drain, pending, time);
        _kestrel = new EmbeddedKestrel(options, reporter, time, loggers, _closing.Token);
        _http2 = new Http2Host(loggers.CreateLogger<Http2Host>());
    }

    public void Start(IHttpApplication<RequestContext> application)
    {
        _http2.Start(application);
        _kestrel.Use(application);
    }

    /// <summary>Completes when the connection is over.</summary>
    /// <param name="connection">Owned.</param>
    /// <param name="pipeline">
    /// Enables the fast path. Kestrel then gets the connection only when a request falls back, which saves most connections 5 KB and two
    /// thread switches.
    /// </param>
    public async Task ServeAsync(StreamConnection connection, ConnectionState state, bool isHttp2, RequestPipeline? pipeline = null)
    {
        Tunnel? tunnel = null;
        using (isHttp2 ? null : _http1.Add())
        using (var lane = CreateFastPath(connection, state, isHttp2 ? null : pipeline))
        {
            connection.Interceptor = lane;
            if (!_closing.IsCancellationRequested && (lane is null || await NeedsKestrelAsync(connection)))
            {
                tunnel = await _kestrel.ServeAsync(connection, state, isHttp2);
            }
            else
            {
                await connection.DisposeAsync();
            }
        }

        if (tunnel is null)
        {
            return;
        }

        // Kestrel and the fast path have left the connection, so their objects are free while the tunnel runs.
        try
        {
            await new LoopSwitch(connection.Loop);
            await tunnel.RunAsync();
        }
        finally
        {
            await connection.DisposeAsync();
            _kestrel.Upgraded.Remove(tunnel);
        }
    }

    /// <summary>Serves an HTTP/2 connection without Kestrel, until it is over.</summary>
    public Task ServeAsync(Http2Socket socket, ConnectionState state, RequestPipeline pipeline) =>
        _http2.ServeAsync(socket, state, pipeline, _closing.Token);

    /// <summary>
    /// Runs a peer's kmux link until it closes; its streams are served separately. The peer is notified when the engine stops.
    /// </summary>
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

        await link.RunAsync();
        lock (_links)
        {
            _links.Remove(link);
        }
    }

    /// <summary>
    /// Drains connections with GOAWAY or Connection: close, and aborts those left at <paramref name="limit"/>. Closing an HTTP/1.1
    /// connection between requests races with the next request, so only those idle for a second close unannounced. Newly accepted
    /// connections are served first.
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
            && ((_http1.Count > 0 && waited < IdleAfter) || (_pending.Count > 0 && waited < FirstRequestTimeout)));
        await _closing.CancelAsync();
        await WhileAsync(() => _fastPathOnly.Count > 0);
        await _aborting.CancelAsync();
        await Task.WhenAll(_kestrel.StopAsync(limit), _http2.StopAsync(limit));

        async Task WhileAsync(Func<bool> waits)
        {
            while (!limit.IsCancellationRequested && waits())
            {
                await Task.Delay(PollInterval, _time, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private FastPathConnection? CreateFastPath(StreamConnection connection, ConnectionState state, RequestPipeline? pipeline) =>
        pipeline is null || _options.FastestLane != Lane.Fast ? null : new(connection, state, pipeline, _fastPathOnly.Add());

    /// <summary>Waits in Kestrel's place while the fast path serves requests.</summary>
    /// <returns>False when the connection is over, was idle for too long, or is to be closed.</returns>
    private async PooledTask<bool> NeedsKestrelAsync(StreamConnection connection)
    {
        using var closing = _closing.Token.UnsafeRegister(static c => ((StreamConnection)c!).Input.CancelPendingRead(), connection);
        using var cutting = _aborting.Token.UnsafeRegister(static c => ((StreamConnection)c!).Abort(), connection);
        try
        {
            var unread = (await connection.Input.ReadAsync()).Buffer;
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
        await StopAsync(new CancellationToken(canceled: true));
        await _kestrel.DisposeAsync();
    }
}
