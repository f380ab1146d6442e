using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The fast path of one HTTP/2 connection: its reusable streams and their idle timeouts.</summary>
internal sealed class FastPathStreams : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Stack<FastPathStream> _unused = new();
    private readonly ConnectionState _connection;
    private readonly RequestPipeline _pipeline;
    private readonly ProxyEngineOptions _options;
    private readonly ITimer _timer;

    public FastPathStreams(ConnectionState connection, RequestPipeline pipeline, Action requestClose)
    {
        (_connection, _pipeline, _options, RequestClose) = (connection, pipeline, pipeline.Services.Options, requestClose);
        _timer = pipeline.Services.Time.CreateTimer(
            static s => ((FastPathStreams)s!).CheckTimeouts(), this, IdleTimer.CheckInterval(_options), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Sends GOAWAY.</summary>
    public Action RequestClose { get; }

    /// <returns>False when the stream is left to the general path.</returns>
    /// <param name="mirrorSample">For the general path, if it has been drawn.</param>
    public bool TryServe(Http2ServerStream stream, out int? mirrorSample)
    {
        mirrorSample = null;
        FallbackReason? reason = _options.FastestLane != Lane.Fast ? FallbackReason.Connection
            : stream.Scheme is not ("http" or "https") ? FallbackReason.RequestLine
            : null;
        if (reason is null && Rent() is var fast && (reason = fast.TryServe(stream)) is not null)
        {
            mirrorSample = fast.MirrorSample;
            Return(fast);
        }

        if (reason is not null)
        {
            _pipeline.Services.Reporter.RecordFallback(reason.Value);
        }

        return reason is null;
    }

    public FastPathRequest CreateRequest(FastPathStream stream) => new(stream, _connection, _pipeline);

    public void Return(FastPathStream stream)
    {
        lock (_lock)
        {
            _unused.Push(stream);
        }
    }

    public void Dispose() => _timer.Dispose();

    private FastPathStream Rent()
    {
        lock (_lock)
        {
            return _unused.TryPop(out var stream) ? stream : new FastPathStream(this);
        }
    }

    private void CheckTimeouts()
    {
        lock (_lock)
        {
            // Drop the streams left over from a burst.
            _unused.Clear();
        }

        var next = IdleTimer.CheckInterval(_options);
        foreach (var request in _connection.Requests.Snapshot().OfType<FastPathRequest>())
        {
            next = request.CheckIdle() is var left && left < next ? left : next;
        }

        _timer.Change(next, Timeout.InfiniteTimeSpan);
    }
}
