using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// <see cref="Lane.Fast"/>: forwards one request at a time as bytes, whichever protocols its client and its upstream speak. A request that
/// needs more falls back to the general path, at any point before the client has received a byte of the response.
/// </summary>
internal sealed partial class FastPathRequest(
    IFastPathClient client, ConnectionState connection, FastPathUpstream upstream, ProxyEngineOptions options, RequestReporter reporter,
    TimeProvider time) : IActiveRequest
{
    private readonly FastPathRequestView _request = new(connection, upstream.Tokens, client.IsHttp2, options.TrustedHops);
    private readonly IdleTimer _idle = new(time);
    private FastPathProgress _progress = new();
    private RequestUpload? _upload;
    private volatile IUpstreamExchange? _exchange;
    private volatile bool _isTimedOut;

    public ref readonly PlainRequest Plain => ref _request.Plain;

    int IActiveRequest.Slot { get; set; }

    /// <summary>The request head on its way upstream, and later the response on its way to the client.</summary>
    private MessageBuffer Message => _request.Message;

    private bool KeepsEdits => reporter.IsLogging || _request.Trace is { IsSampled: true };

    /// <summary>Whether every plain request is within the limits that Kestrel would enforce.</summary>
    public static bool IsEnabled(ProxyEngineOptions options) =>
        options is { FastestLane: Lane.Fast, MaxRequestHeadBytes: >= PlainRequest.MaxHeadBytes }
        and { MaxRequestLineBytes: >= PlainRequest.MaxHeadBytes, MaxRequestHeaderCount: >= PlainFields.MaxFields };

    /// <summary>Parses a request head. If it is plain, <see cref="TryStart"/> must follow.</summary>
    /// <returns>Null when the head is plain so far but incomplete.</returns>
    public bool? TryParse(ReadOnlySpan<byte> bytes, bool hasHttp2Body, out PlainRequest plain, out FallbackReason reason)
    {
        var isPlain = PlainRequest.TryCopy(bytes, hasHttp2Body, Message, out plain, out reason);
        if (isPlain is not true)
        {
            Message.Clear();
        }

        return isPlain;
    }

    /// <summary>Prepares the request that was parsed. If it returns null, <see cref="Serve"/> must follow.</summary>
    /// <param name="head">As received; valid until the request ends.</param>
    public FallbackReason? TryStart(in PlainRequest plain, ReadOnlyMemory<byte> head)
    {
        var reason = _request.Begin(plain, head);
        if (reason is not null)
        {
            Message.Clear();
        }

        return reason;
    }

    /// <summary>Forwards the request, and ends by calling the client's FallBack or Complete, perhaps before it returns.</summary>
    /// <param name="body">The whole body if the client keeps it for the general path; null to stream it.</param>
    public void Serve(ReadOnlyMemory<byte>? body)
    {
        var (now, head) = (time.GetTimestamp(), Plain.Head);
        _progress.Restart(now);
        if (upstream.Tracer is { } tracer)
        {
            (_request.Trace ??= new RequestTrace(tracer)).Start(Message, connection);
        }

        _isTimedOut = false;
        _idle.Start(head.IsGrpc || head.IsEventStream ? options.StreamIdleTimeout : options.RequestIdleTimeout, now);

        // Before the peer's authorization is read, so that a later denial finds the request.
        connection.Requests.Enter(this);
        connection.Pending.Dispose();
        _ = ServeAsync(body);
    }

    /// <summary>Ends the request if its idle timeout has expired. From any thread.</summary>
    /// <returns>The time until that may happen.</returns>
    public TimeSpan CheckIdle()
    {
        var left = _idle.TimeLeft();
        if (left > TimeSpan.Zero)
        {
            return left;
        }

        _isTimedOut = true;
        Interrupt();
        return TimeSpan.MaxValue;
    }

    public (IRequestView Request, long Started, bool IsGrpc) Describe() => (_request, _progress.Started, Plain.Head.IsGrpc);

    public bool IsAllowedBy(RequestPermissions permissions) => _request.IsAllowedBy(permissions);

    public void Abort()
    {
        _progress.Flag = ResponseFlag.INT;
        client.Abort();
    }

    /// <summary>1. Apply policy and send. 2. Receive until it is known whether the response is plain. 3. Relay it, or fall back.</summary>
    private async Detached ServeAsync(ReadOnlyMemory<byte>? body)
    {
        try
        {
            // 1.
            var isUpload = body is null && !Plain.Head.IsGrpc;
            _progress.HasBuffers = await options.Buffers.Admission.EnterAsync(isUpload, client.Aborted);
            if (_progress.HasBuffers is true)
            {
                await upstream.BeginAsync(_request, _progress, client.Aborted);
            }
            else
            {
                _progress.Rejection = LocalReply.Overloaded(_request, Plain.HasBody, options.Buffers);
            }

            _request.EndEdits(KeepsEdits);
            if ((_exchange = (IUpstreamExchange?)_progress.Exchange) is { } exchange)
            {
                if (body is { } whole)
                {
                    Message.Append(whole.Span);
                    _progress.BytesReceived = whole.Length;
                    await exchange.WriteAsync(Message, isEnd: true);
                    exchange.EndRequest(isComplete: true);
                    Message.Clear();
                }
                else
                {
                    StartUpload(exchange);
                }

                // 2.
                bool? isPlain;
                PlainResponse response;
                while ((isPlain = TryCopyHead(exchange, await exchange.ReceiveAsync(), out response)) is null)
                {
                }

                _progress.Reason = isPlain.Value ? FallbackReason.Retry : FallbackReason.Response;
                if (isPlain.Value || (connection.Peer is not null && !Plain.Head.Navigates))
                {
                    response = isPlain.Value ? response : (await exchange.ParseHeadAsync(Plain.Method == "HEAD")).CopyTo(Message, false);
                    _progress.Timeouts?.ResponseStarted();
                    while (response.WaitsForBody && !exchange.HasBodyBegun(response))
                    {
                        exchange.Received(await exchange.ReceiveAsync());
                    }

                    if (upstream.Accepts(_progress, response))
                    {
                        _upload?.StopBuffering();
                        _ = RelayAsync(exchange, response);
                        return;
                    }
                }
            }
        }
        catch (Exception e)
        {
            // The general path decides how to handle the failure.
            _progress.Failure = _isTimedOut ? new OperationCanceledException("The request's idle timeout expired.", e) : e;
            _progress.Reason = FallbackReason.UpstreamFailure;
        }

        // 3.
        _request.EndEdits(KeepsEdits);
        Message.Clear();
        FallBack(isStreamed: body is null);
    }

    private void StartUpload(IUpstreamExchange exchange)
    {
        var trailers = Plain.Head.AnnouncesTrailers ? _request.Header("Trailer").ToString() : null;
        _upload = new RequestUpload(client.BeginBody(), exchange, Plain.Head.Length, trailers, options.RetryBufferBytes, _idle);
        _upload.Start(Message);
    }

    private void FallBack(bool isStreamed)
    {
        _progress.Body = _upload?.Suspend();
        var failure = _upload?.ClientFailure;
        var isMalformed = failure is HttpIOException || (failure is not null && Plain.Head.Closes);
        if (client.Aborted.IsCancellationRequested || (failure is not null && !isMalformed))
        {
            (_progress.Link is null ? null : _progress.Endpoint)?.Load.RecordCancellation(time.GetTimestamp());
            End(StatusCodes.Status499ClientClosedRequest, 0, null, ResponseFlag.DC);
            return;
        }

        if (isMalformed)
        {
            _progress.Rejection = new(StatusCodes.Status400BadRequest, ResponseFlag.DPE, "malformed request") { ClosesConnection = true };
        }

        if (_progress.Rejection is { } reply)
        {
            if (isStreamed && _upload is null)
            {
                client.BeginBody();
            }

            _ = ReplyAsync(reply, isMalformed ? null : Task.CompletedTask);
            return;
        }

        Leave();
        (var progress, _progress) = (_progress, new FastPathProgress());
        (progress.Tokens, progress.Trace, _request.Trace) = (_request.Tokens, _request.Trace, null);
        client.FallBack(progress);
    }

    private void End(int status, long length, int? grpcStatus, ResponseFlag flag, bool isAborted = true, Task? upload = null)
    {
        _upload?.Stop();
        if (isAborted)
        {
            flag = _progress.Flag != ResponseFlag.None ? _progress.Flag : flag;
            client.Abort();
        }

        var now = time.GetTimestamp();
        if (_progress.AwaitsGrpcStatus)
        {
            _progress.Endpoint!.ObserveGrpcEnd(grpcStatus, flag, hasData: length > 0, now);
        }

        var lane = _progress is { Rejection: not null, IsSent: false } ? Lane.Reject : Lane.Fast;
        var ended = new CompletedRequest(_request, lane, time.GetElapsedTime(_progress.Started, now), status, flag)
        {
            BytesReceived = _upload?.Count ?? _progress.BytesReceived,
            BytesSent = length,
            GrpcStatus = Plain.Head.IsGrpc ? grpcStatus ?? GrpcStatus.Unknown : null,
            Cluster = _progress.Plan?.Cluster,
            Endpoint = _progress.Endpoint,
        };
        _request.Trace?.End(ended, retries: 0);
        reporter.Record(ended);
        Leave();
        _progress.Release();
        connection.RequestEnded(isCanceled: flag == ResponseFlag.DC);
        client.Complete(isAborted, upload, now);
    }

    private void Leave()
    {
        _idle.Stop();
        (_exchange, _upload) = (null, null);
        connection.Requests.Leave(this);
        upstream.End(_progress);
        if (_progress.HasBuffers is true)
        {
            options.Buffers.Admission.Leave();
        }
    }
}
