using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>One HTTP/2 connection from the local app or an ingress client, served on an event loop without Kestrel.</summary>
internal sealed class Http2DownstreamConnection : IConnectionLifetimeNotificationFeature, IDisposable
{
    /// <summary>So many of its new streams start in each turn of the loop, whatever waits in the loop's background.</summary>
    private const int ForegroundStreams = 4;

    private readonly Http2Socket _socket;
    private readonly ConnectionState _state;
    private readonly TimeProvider _time;
    private readonly Http2ServerConnection _connection;
    private readonly Http2Fallback _fallback;
    private readonly FastPathStreams _fastPath;
    private int _turn;
    private int _streamsInTurn;

    public Http2DownstreamConnection(
        Http2Socket socket, ConnectionState state, RequestPipeline pipeline, IHttpApplication<RequestContext> application,
        ILogger log)
    {
        var (options, time) = (pipeline.Services.Options, pipeline.Services.Time);
        (_socket, _state, _time) = (socket, state, time);
        _fallback = new Http2Fallback(application, state, this, time, log);
        _fastPath = new FastPathStreams(state, pipeline, RequestClose);
        var limits = state.Listener.Model.Ingress is null ? Http2Host.LimitsOf(options) : Http2Host.PublicLimitsOf(options);
        _connection = new Http2ServerConnection(socket, limits, time, Accept);
        state.Drain = RequestClose;
    }

    /// <summary>Canceled when the proxy drains.</summary>
    public CancellationToken ConnectionClosedRequested { get; set; }

    /// <summary>Completes when the connection is over and its last request has ended.</summary>
    public async Task RunAsync()
    {
        // A connection that arrives after the drain has begun gets a GOAWAY before any of its requests is read.
        using var closing = ConnectionClosedRequested.UnsafeRegister(static c => ((Http2DownstreamConnection)c!).RequestClose(), this);
        await _connection.RunAsync();
        if (_connection.IsFlooded)
        {
            _socket.FloodGuard?.CountFlood();
        }

        // The connection still discards input. Closing with requests on their way would reset it, and the client might never see the
        // GOAWAY that lets it retry them.
        await LingeringClose.WaitAsync(_socket.InputEnded, _connection.HasFailed ? null : _socket.Client, _time);
    }

    /// <summary>Sends GOAWAY. The connection ends after its last stream.</summary>
    public void RequestClose() => _connection.Shutdown();

    /// <summary>Fails the streams that have outlasted a drain.</summary>
    public void Abort()
    {
        // For a plain close after GOAWAY, .NET's gRPC client reports INTERNAL. A reset makes it report UNAVAILABLE.
        if (_state.InProcess is not null)
        {
            _socket.Client.Reset();
        }

        Dispose();
    }

    /// <summary>Aborts the connection if it is still open.</summary>
    public void Dispose()
    {
        _socket.Abort();
        _connection.Dispose();
        _fastPath.Dispose();
        _fallback.Dispose();
    }

    private void Accept(Http2ServerStream stream)
    {
        _state.Pending.Dispose();
        if (EventLoop.Current is { } loop && !TryStartOn(loop))
        {
            loop.Background.Add(ServeLate, stream, BackgroundQueue.RequestCost);
        }
        else
        {
            Serve(stream);
        }
    }

    private bool TryStartOn(EventLoop loop)
    {
        _streamsInTurn = loop.Turn == _turn ? _streamsInTurn + 1 : 1;
        _turn = loop.Turn;
        return _streamsInTurn <= ForegroundStreams || loop.Background.TryStart(BackgroundQueue.RequestCost);
    }

    private void ServeLate(object? accepted)
    {
        var stream = (Http2ServerStream)accepted!;
        if (stream.Aborted.IsCancellationRequested)
        {
            _state.RequestEnded(isCanceled: true);
            stream.Dispose();
        }
        else
        {
            Serve(stream);
        }
    }

    private void Serve(Http2ServerStream stream)
    {
        if (!_fastPath.TryServe(stream, out var mirrorSample))
        {
            _ = _fallback.RunAsync(stream, mirrorSample);
        }
    }
}
