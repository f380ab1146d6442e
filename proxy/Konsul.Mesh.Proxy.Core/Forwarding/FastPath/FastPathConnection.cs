using System.Buffers;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// <see cref="Lane.Fast"/>: forwards the plain HTTP/1.1 requests of one connection as bytes, bypassing Kestrel and YARP. A request or
/// response that needs more is handed to Kestrel, at any point before the client has received a byte of the response.
/// </summary>
internal sealed class FastPathConnection(
    StreamConnection client, ConnectionState connection, FastPathUpstream upstream, PendingConnections.Entry alone,
    ProxyEngineOptions options, DrainState drain, RequestReporter reporter, TimeProvider time)
    : IRequestInterceptor, IFastPathHandoff, IActiveRequest, IDisposable
{
    /// <summary>Bytes of an answer in which its head must end.</summary>
    private const int MaxResponseHeadBytes = BlockPool.SmallBlock;
    private readonly PlainRequestView _request = new(connection);
    private readonly FastPathTimers _timers = new(client, options, time);
    private FastPathProgress _progress = new();
    private FastPathProgress? _forKestrel;

    /// <summary>A copy of a request that came in several blocks.</summary>
    private IMemoryOwner<byte>? _joined;

    /// <summary>Once the engine has the connection it must get a request now and then, else it takes the client for idle. Timestamp.</summary>
    private long _kestrelDeadline = long.MaxValue;

    int IActiveRequest.Slot { get; set; }

    /// <summary>Whether every request that is plain is within the bounds that the HTTP engine would hold it to.</summary>
    public static bool IsEnabled(ProxyEngineOptions options) =>
        options is { FastestLane: Lane.Fast, MaxRequestHeadBytes: >= PlainRequest.MaxHeadBytes }
            and { MaxRequestLineBytes: >= PlainRequest.MaxHeadBytes }
            and { MaxResponseHeadBytes: >= MaxResponseHeadBytes, MaxRequestHeaderCount: >= PlainFields.MaxFields };

    public InterceptResult Intercept(ReadOnlySequence<byte> bytes)
    {
        var now = time.GetTimestamp();
        if (bytes.Length > PlainRequest.MaxBytes || now > _kestrelDeadline || client.IsWriting)
        {
            return InterceptResult.Declined;
        }

        var whole = bytes.IsSingleSegment ? bytes.First : Join(bytes);
        var extra = upstream.ExtraFields;
        var message = BlockPool.Instance.Rent(whole.Length + extra.Length);
        var to = message.Memory.Span;
        var isPlain = PlainRequest.TryCopy(whole.Span, to, out var plain);
        if (isPlain is not true)
        {
            message.Dispose();
            ReleaseJoined();
            return isPlain is null ? Gather() : InterceptResult.Declined;
        }

        // From the empty line on.
        var rest = whole.Span[(plain.Head.Read - 2)..];
        extra.CopyTo(to[plain.Head.Written..]);
        rest.CopyTo(to[(plain.Head.Written + extra.Length)..]);
        _request.Reset(plain, whole);
        Enter(now);
        _ = ServeAsync(message, plain.Head.Written + extra.Length + rest.Length);
        return InterceptResult.Accepted;
    }

    /// <summary>The engine begins a request of the connection.</summary>
    /// <returns>What it is to go on with; null when nothing was done about this one.</returns>
    public FastPathProgress? TakeProgress()
    {
        _timers.Pause();
        alone.Dispose();
        _kestrelDeadline = time.GetTimestamp() + (long)(options.ClientKeepAlive.TotalSeconds / 20 * time.TimestampFrequency);
        return Interlocked.Exchange(ref _forKestrel, null);
    }

    public bool IsAllowedBy(RequestPermissions permissions) => RequestAuthorizer.Allows(permissions, _request, tokens: null);

    public void Abort()
    {
        _progress.Flag = ResponseFlag.INT;
        client.Abort();
    }

    /// <summary>The connection is over.</summary>
    public void Dispose()
    {
        TakeProgress()?.Release();
        _timers.Dispose();
    }

    /// <summary>1. Decide, and send. 2. Read until it is known whether the answer is plain. 3. Pass it on, or the request to the engine.</summary>
    private async Detached ServeAsync(IMemoryOwner<byte> message, int length)
    {
        try
        {
            // 1.
            using (message)
            {
                await upstream.BeginAsync(_request, _progress, client.ConnectionClosed).ConfigureAwait(false);
                if (_progress.Exchange is { } begun)
                {
                    var timeout = _progress.Timeouts?.Attempt ?? default;
                    await begun.BeginAsync(message.Memory[..length], _request.Plain.HasBody, timeout).ConfigureAwait(false);
                    begun.RequestEnded(whole: true);
                }
            }

            // 2.
            while (_progress.Exchange is { HasHead: false } exchange)
            {
                exchange.Received(await exchange.Connection.ReceiveAsync().ConfigureAwait(false));
                switch (TryPass(exchange))
                {
                    case true:
                        return;
                    case false:
                        await exchange.HeadAsync().ConfigureAwait(false);
                        break;
                }
            }
        }
        catch (Exception e)
        {
            // The engine knows what follows from each. Without an exchange nothing was sent, and it comes upon the same failure.
            _progress.Exchange?.Failure = e;
        }

        // 3.
        _progress.Exchange?.Connection.WaitingSince = 0;
        if (client.ConnectionClosed.IsCancellationRequested)
        {
            (_progress.Exchange is null ? null : _progress.Endpoint)?.Load.RecordCancellation(time.GetTimestamp());
            End(StatusCodes.Status499ClientClosedRequest, 0, ResponseFlag.DC, isLast: true);
            return;
        }

        Leave();
        (_forKestrel, _progress) = (_progress, new FastPathProgress());
        client.DeclineIntercepted();
    }

    /// <returns>True when the answer is on its way to the client; null when more of it must come first; false when it is not plain.</returns>
    private bool? TryPass(Http1Exchange exchange)
    {
        var bytes = exchange.Connection.Unread;

        // There must be room for what the head gains; and what nearly fills the first block most likely goes on.
        var block = BlockPool.Instance.Rent(bytes.Length < MaxResponseHeadBytes - PlainResponse.MaxAddedBytes
            ? BlockPool.SmallBlock
            : BlockPool.BulkBlock);
        var isPlain = PlainResponse.TryCopy(bytes, _request.Method == "HEAD", block.Memory.Span, out var response);
        if (response.Status != 0)
        {
            _progress.Timeouts?.ResponseStarted();
        }

        if (isPlain is true && upstream.Accepts(_progress, response.Status))
        {
            exchange.Connection.WaitingSince = 0;
            exchange.Connection.Consume(response.Head.Read);
            _ = PassAsync(exchange, response, block);
            return true;
        }

        block.Dispose();
        return isPlain is null && bytes.Length < MaxResponseHeadBytes ? null : false;
    }

    /// <param name="exchange">Has the body, or will.</param>
    /// <param name="response">What its head says.</param>
    /// <param name="block">Begins with that head; owned.</param>
    private async Detached PassAsync(Http1Exchange exchange, PlainResponse response, IMemoryOwner<byte> block)
    {
        var isLast = _request.Plain.Head.Closes || drain.IsDraining;
        var head = response.EndHead(block.Memory.Span, isLast, time);
        _request.ResponseHead = reporter.IsLogging ? block.Memory[..head].ToArray() : null;
        var length = response.Framing == BodyFraming.None ? 0 : response.Head.Length;
        var flag = ResponseFlag.DC;
        _timers.IsEventStream = response.Framing == BodyFraming.Chunked && block.Memory.Span[..head].IndexOf("text/event-stream"u8) >= 0;
        try
        {
            if (response.Framing == BodyFraming.Chunked || length > exchange.Connection.Unread.Length)
            {
                var body = exchange.Body(response.Framing, length, keepsAlive: !response.Head.Closes);
                flag = await new BodyRelay(body, response.Head.IsChunked, client.Stream, _timers)
                    .RunAsync(block, head).ConfigureAwait(false);
                return;
            }

            using (block)
            {
                exchange.Connection.Unread[..(int)length].CopyTo(block.Memory.Span[head..]);
                exchange.EndWhole((int)length, keepsAlive: !response.Head.Closes);
                _timers.Streams();
                await client.Stream.WriteAsync(block.Memory[..(head + (int)length)]).ConfigureAwait(false);
                flag = ResponseFlag.None;
            }
        }
        catch (Exception e) when (Http1Exchange.IsConnectionFailure(e))
        {
            // The client has gone.
        }
        finally
        {
            End(response.Status, Math.Max(0, response.Head.Length), flag, isLast);
        }
    }

    private void End(int status, long length, ResponseFlag flag, bool isLast)
    {
        if (flag != ResponseFlag.None)
        {
            flag = _progress.Flag != ResponseFlag.None ? _progress.Flag
                : _progress.Timeouts is { IsRequestTimedOut: true } ? ResponseFlag.UT
                : flag;
            client.Abort();
        }

        var (now, plain) = (time.GetTimestamp(), _request.Plain);
        reporter.Record(new CompletedRequest(_request, Lane.Fast, time.GetElapsedTime(_progress.Started, now), status, flag)
        {
            BytesReceived = plain.Body,
            BytesSent = length,
            Cluster = _progress.Plan?.Cluster,
            Endpoint = _progress.Endpoint,
        });
        Leave();
        _progress.Release();
        connection.RequestEnded(isCanceled: flag == ResponseFlag.DC);
        _timers.Idles(now);
        client.EndRequest();
        client.CompleteIntercepted(plain.Head.Read + plain.Body, isLast || flag != ResponseFlag.None);
    }

    /// <summary>Before the verdict on the peer is read, so that a denial that comes later finds the request.</summary>
    private void Enter(long now)
    {
        _timers.Pause();
        _progress.Restart(now);
        client.BeginRequest(_request.Plain.Head.Closes ? ConnectionState.HalfCloseGrace : TimeSpan.Zero);
        connection.Requests.Enter(this);
        connection.Pending.Dispose();
    }

    private void Leave()
    {
        connection.Requests.Leave(this);
        ReleaseJoined();
        if (_progress.Exchange is not null)
        {
            upstream.End(_progress);
        }
    }

    private InterceptResult Gather()
    {
        _timers.Gathers();
        return InterceptResult.Incomplete;
    }

    private ReadOnlyMemory<byte> Join(ReadOnlySequence<byte> bytes)
    {
        _joined = BlockPool.Instance.Rent((int)bytes.Length);
        bytes.CopyTo(_joined.Memory.Span);
        return _joined.Memory[..(int)bytes.Length];
    }

    private void ReleaseJoined()
    {
        _joined?.Dispose();
        _joined = null;
    }
}
