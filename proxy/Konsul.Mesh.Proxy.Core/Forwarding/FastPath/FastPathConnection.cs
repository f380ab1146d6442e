using System.Buffers;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// The fast path of one HTTP/1.1 connection. It sees each request before Kestrel does, and leaves the bytes of one that it declines for
/// Kestrel.
/// </summary>
internal sealed class FastPathConnection : IRequestInterceptor, IFastPathClient, IDisposable
{
    /// <summary>After this, an incomplete head goes to Kestrel, which enforces the header timeout.</summary>
    private static readonly TimeSpan GatherTimeout = TimeSpan.FromMilliseconds(10);

    /// <summary>How long the rest of an unwanted request body is read. Kestrel allows as long.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long an idle connection keeps the objects of its last request for reuse.</summary>
    private static readonly TimeSpan SpareLifetime = TimeSpan.FromSeconds(1);

    /// <summary>The delay of the first idle check. It is short because many connections are idle after one response.</summary>
    private static readonly TimeSpan FirstCheck = 2 * SpareLifetime;

    private readonly StreamConnection _client;
    private readonly ConnectionState _connection;
    private readonly RequestPipeline _pipeline;
    private readonly PendingConnections.Entry _alone;
    private readonly ProxyEngineOptions _options;
    private readonly DrainState _drain;
    private readonly TimeProvider _time;
    private readonly IdleTimer _keepAlive;
    private readonly ITimer _timer;

    /// <summary>Null between requests.</summary>
    private volatile FastPathRequest? _request;

    /// <summary>The previous request's object, for the next one. The timer may drop it at any time.</summary>
    private volatile FastPathRequest? _spare;
    private ITimer? _gathering;
    private Http1RequestBody? _body;
    private FallbackReason _declined = FallbackReason.Pipelined;
    private int? _declinedSample;

    /// <summary>A copy of a head that spans blocks, or that is consumed before the request ends.</summary>
    private IMemoryOwner<byte>? _head;
    private bool _isStreaming;
    private bool _isLast;
    private bool _hasServed;

    /// <summary>Once Kestrel has the connection, it must see a request by this timestamp, or it would take the client for idle.</summary>
    private long _kestrelDeadline = long.MaxValue;

    /// <summary><paramref name="alone"/> counts the connection until Kestrel has it or it ends.</summary>
    public FastPathConnection(
        StreamConnection client, ConnectionState connection, RequestPipeline pipeline, PendingConnections.Entry alone)
    {
        var (options, time) = (pipeline.Services.Options, pipeline.Services.Time);
        (_client, _alone, _options, _drain, _time) = (client, alone, options, pipeline.Services.Drain, time);
        (_connection, _pipeline) = (connection, pipeline);
        _keepAlive = new IdleTimer(time);
        _keepAlive.Start(options.ClientKeepAlive, time.GetTimestamp());
        var interval = IdleTimer.CheckInterval(options);
        var due = interval < FirstCheck ? interval : FirstCheck;
        _timer = time.OnCurrentLoop()
            .CreateTimer(static c => ((FastPathConnection)c!).CheckTimeouts(), this, due, Timeout.InfiniteTimeSpan);
    }

    bool IFastPathClient.IsHttp2 => false;

    CancellationToken IFastPathClient.Aborted => _client.ConnectionClosed;

    bool IFastPathClient.IsStreamReset => _client.IsStreamReset;

    public InterceptResult Intercept(ReadOnlySequence<byte> bytes)
    {
        if (_client.IsWriting)
        {
            return Decline(FallbackReason.Pipelined);
        }

        if (_kestrelDeadline != long.MaxValue && _time.GetTimestamp() > _kestrelDeadline)
        {
            return Decline(FallbackReason.KeepAlive);
        }

        var received = bytes.IsSingleSegment ? bytes.First : CopyStart(bytes);
        var request = _request = _spare ??= new FastPathRequest(this, _connection, _pipeline);
        var isPlain = request.TryParse(received.Span, hasHttp2Body: false, out var plain, out var reason);
        if (isPlain is not true)
        {
            return isPlain is null ? Gather() : Decline(reason);
        }

        var isWhole = !plain.Head.IsChunked && plain.BodyLength <= received.Length - plain.Head.Read;
        var head = isWhole || _head is not null ? received[..plain.Head.Read] : CopyHead(bytes.Slice(0, plain.Head.Read));
        if (request.TryStart(plain, head) is { } refusal)
        {
            _declinedSample = request.MirrorSample;
            return Decline(refusal);
        }

        request.IsFromNewClient = !_hasServed;
        _hasServed = true;
        StopTimers();
        _client.BeginRequest(plain.Head.Closes ? ConnectionState.HalfCloseGrace : TimeSpan.Zero);
        request.Serve(isWhole ? received.Slice(plain.Head.Read, (int)plain.BodyLength) : default(ReadOnlyMemory<byte>?));
        return InterceptResult.Accepted;
    }

    /// <summary>Called whenever Kestrel begins a request on the connection.</summary>
    /// <returns>Why the fast path did not take it.</returns>
    public FallbackReason OnKestrelRequest()
    {
        StopTimers();
        _alone.Dispose();
        var now = _time.GetTimestamp();
        _kestrelDeadline = now + (long)(_options.ClientKeepAlive.TotalSeconds / 20 * _time.TimestampFrequency);
        (var reason, _declined) = (_declined, FallbackReason.Pipelined);
        return reason;
    }

    /// <summary>The mirror sample of the request that Kestrel begins, if the fast path has drawn it.</summary>
    public int? TakeMirrorSample()
    {
        var sample = _declinedSample;
        _declinedSample = null;
        return sample;
    }

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        StopTimers();
        _timer.Dispose();
        _alone.Dispose();
    }

    IRequestBodyReader IFastPathClient.BeginBody()
    {
        _isStreaming = true;
        (_body ??= new Http1RequestBody(_client)).Begin(_request!.Plain);
        return _body;
    }

    void IFastPathClient.EditResponseHead(MessageBuffer head, bool closes)
    {
        _isLast = closes || _request!.Plain.Head.Closes || _drain.ClosesConnections;
        head.Append(_isLast ? "Connection: close\r\n"u8 : default);
    }

    ValueTask IFastPathClient.WriteAsync(MessageBuffer message, bool isEnd) =>
        message.Count == 0 ? default
        : isEnd && _isLast && !(_isStreaming && !_body!.HasEnded) ? _client.WriteLastAsync(message.Written)
        : _client.Stream.WriteAsync(message.Written);

    void IFastPathClient.AllowHalfClose() => _client.BeginRequest(grace: TimeSpan.MaxValue);

    void IFastPathClient.Abort()
    {
        _client.IsUnframed = _request is { Plain.IsHttp10: true };
        _client.Abort();
    }

    void IFastPathClient.Complete(bool isAborted, Task? upload, long now)
    {
        if (_isStreaming && !_body!.HasEnded && !isAborted && upload is not null)
        {
            _ = DrainAsync(upload);
        }
        else
        {
            Complete(isAborted, now);
        }
    }

    private async Detached DrainAsync(Task upload)
    {
        var timers = _time.OnCurrentLoop();
        using (timers.CreateTimer(static c => ((StreamConnection)c!).Abort(), _client, DrainTimeout, Timeout.InfiniteTimeSpan))
        {
            await _body!.DrainAsync(upload).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Complete(isAborted: false, _time.GetTimestamp());
    }

    private void Complete(bool isAborted, long now)
    {
        var isLast = _isLast || isAborted || (_isStreaming && !_body!.HasEnded);
        var unconsumed = _isStreaming || isAborted ? 0 : _request!.Plain.Head.Read + _request.Plain.BodyLength;
        EndRequest();
        _keepAlive.Start(_options.ClientKeepAlive, now);
        _client.EndRequest();
        _client.CompleteIntercepted(unconsumed, isLast);
    }

    private InterceptResult Decline(FallbackReason reason)
    {
        EndRequest();
        _declined = reason;
        return InterceptResult.Declined;
    }

    private InterceptResult Gather()
    {
        Decline(FallbackReason.SlowHeaders);
        _gathering ??= _time.OnCurrentLoop()
            .CreateTimer(static c => ((FastPathConnection)c!).StopGathering(), this, GatherTimeout, GatherTimeout);
        return InterceptResult.Incomplete;
    }

    private void StopGathering()
    {
        if (_gathering is { } timer && _client.TryStopGathering())
        {
            timer.Dispose();
        }
    }

    private void StopTimers()
    {
        _keepAlive.Stop();
        _gathering?.Dispose();
        _gathering = null;
    }

    private void CheckTimeouts()
    {
        var (idle, interval) = (_keepAlive.TimeLeft(), IdleTimer.CheckInterval(_options));
        var request = _request?.CheckIdle() ?? TimeSpan.MaxValue;
        if (idle <= _options.ClientKeepAlive - SpareLifetime)
        {
            _spare = null;
        }

        var next = idle > TimeSpan.Zero && idle < request ? idle : request;
        _timer.Change(next < interval ? next : interval, Timeout.InfiniteTimeSpan);
        if (idle <= TimeSpan.Zero)
        {
            _client.Input.CancelPendingRead();
        }
    }

    /// <summary>The copy lasts as long as the request's upload, so it has the full size only if the head may need that.</summary>
    private ReadOnlyMemory<byte> CopyStart(in ReadOnlySequence<byte> bytes)
    {
        const int Usual = PlainRequest.MaxHeadBytes / 2;
        var first = bytes.FirstSpan;
        var hasUsualHead = first[..Math.Min(first.Length, Usual)].IndexOf("\r\n\r\n"u8) >= 0;
        return CopyHead(bytes.Slice(0, Math.Min(bytes.Length, hasUsualHead ? Usual : PlainRequest.MaxHeadBytes)));
    }

    private ReadOnlyMemory<byte> CopyHead(in ReadOnlySequence<byte> bytes)
    {
        _head = _client.Pool.Rent((int)bytes.Length);
        bytes.CopyTo(_head.Memory.Span);
        return _head.Memory[..(int)bytes.Length];
    }

    private void EndRequest()
    {
        _head?.Dispose();
        _request = null;
        (_head, _isStreaming, _declined) = (null, false, FallbackReason.Pipelined);
    }
}
