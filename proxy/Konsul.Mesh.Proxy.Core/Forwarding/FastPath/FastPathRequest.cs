using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A request on the fast path: runs its pipeline, sends the local reply if there is one, and reports it.</summary>
internal sealed class FastPathRequest : FastPathRequestView
{
    private readonly IFastPathClient _client;
    private readonly RequestPipeline _pipeline;
    private readonly ResponseWriter _response;

    public FastPathRequest(IFastPathClient client, ConnectionState connection, RequestPipeline pipeline)
        : base(connection, pipeline.Services, client.IsHttp2)
    {
        (_client, _pipeline, Idle) = (client, pipeline, new IdleTimer(Services.Time));
        _response = new ResponseWriter(this, client);
        Sender = new FastPathSender(this, client, _response);
    }

    public FastPathSender Sender { get; }

    public IdleTimer Idle { get; }

    /// <summary>The whole body, if it arrived with the head.</summary>
    public ReadOnlyMemory<byte>? Body { get; private set; }

    /// <summary>Whether it is the first request of an HTTP/1.1 connection.</summary>
    public bool IsFromNewClient { get; set; }

    public override bool IsStreamed => Body is null;

    public override bool CanReplay => Sender.CanReplay;

    protected override long BytesReceived => Sender.BytesReceived;

    public override CancellationToken Aborted => _client.Aborted;

    /// <summary>Parses a request head. If it is plain, <see cref="TryStart"/> must follow.</summary>
    /// <returns>Null when the head is plain so far but incomplete.</returns>
    public bool? TryParse(ReadOnlySpan<byte> bytes, bool hasHttp2Body, out PlainRequest plain, out FallbackReason reason)
    {
        MirrorSample = null;
        var isPlain = PlainRequest.TryCopy(bytes, hasHttp2Body, Message, out plain, out reason);
        var limits = Services.Options;
        var isLarge = plain.Head.Read > Math.Min(limits.MaxRequestHeadBytes, limits.MaxRequestLineBytes);
        if (isPlain is true && (isLarge || plain.Head.FieldCount > limits.MaxRequestHeaderCount))
        {
            // It may exceed a limit, which Kestrel judges.
            (isPlain, reason) = (false, FallbackReason.RequestHeaders);
        }

        if (isPlain is not true)
        {
            Message.Clear();
        }

        return isPlain;
    }

    /// <summary>Decides whether the fast path takes the parsed request. If it returns null, <see cref="Serve"/> must follow.</summary>
    /// <param name="head">As received; valid until the request ends.</param>
    public FallbackReason? TryStart(in PlainRequest plain, ReadOnlyMemory<byte> head)
    {
        var reason = Load(plain, head);
        if (reason is null)
        {
            Destination = _pipeline.Resolve(this);
            reason = _pipeline.NeedsGeneralPath(this);
        }

        if (reason is not null)
        {
            Message.Clear();
        }

        return reason;
    }

    /// <summary>Ends by calling <see cref="IFastPathClient.Complete"/>, perhaps before it returns.</summary>
    /// <param name="body">The whole body, valid until the request ends; null to stream it.</param>
    public void Serve(ReadOnlyMemory<byte>? body)
    {
        Body = body;
        if (Services.Tracer is { } tracer)
        {
            (Trace ??= new RequestTrace(tracer)).Start(ReadTraceContext(), Message, Connection);
        }

        Begin();
        _ = ServeAsync();
    }

    /// <summary>Ends the request if its idle timeout has expired. From any thread.</summary>
    /// <returns>The time until that may happen.</returns>
    public TimeSpan CheckIdle()
    {
        var left = Idle.TimeLeft();
        if (left > TimeSpan.Zero)
        {
            return left;
        }

        Sender.OnIdleTimeout();
        return TimeSpan.MaxValue;
    }

    public override bool IsUploading() => Sender.Upload is { IsReceived: false };

    public override bool IsStreamReset() => _client.IsStreamReset;

    public override void EditResponse(Action<IHeaderEditor> edit) => _response.Edits = edit + _response.Edits;

    public override PooledTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts)
    {
        Lane = Lane.Fast;
        EndEdits();
        var now = app is null ? Attempts.Started : Services.Time.GetTimestamp();
        var routeTimeout = app is null ? Attempts.Policy.IdleTimeout : TimeSpan.Zero;
        if (routeTimeout > TimeSpan.Zero)
        {
            Idle.Start(routeTimeout, now);
            return Sender.SendAsync(app, timeouts, new RouteIdleTimeout(Idle, routeTimeout, Services.Time, timeouts?.Attempt ?? default));
        }

        var isStream = IsGrpc || Plain.Head.IsEventStream;
        Idle.Start(isStream ? Services.Options.StreamIdleTimeout : Services.Options.RequestIdleTimeout, now);
        return Sender.SendAsync(app, timeouts, routeIdle: null);
    }

    protected override void AbortClient() => _client.Abort();

    private async Detached ServeAsync()
    {
        LocalReply? reply = null;
        try
        {
            reply = await _pipeline.ProcessAsync(this);
            if (reply is not null && !Sender.IsClientGone)
            {
                EndEdits();
                Fail(reply.Flag);
                Idle.Start(Services.Options.RequestIdleTimeout, Services.Time.GetTimestamp());
                if (IsStreamed && Sender.Upload is null)
                {
                    _client.BeginBody();
                }

                // A client whose requests are all rejected at once would otherwise grow the stack with each of them.
                await new LoopYield();
                _response.PrepareReply(reply);
            }

            if (_response.HasUnsentEnd)
            {
                await _response.WriteAsync(isEnd: true);
                _response.IsComplete = reply is not { AbortsConnection: true };
                await (_response.IsComplete ? default : DelayAsync(LocalReply.AbortDelay));
            }
        }
        catch (Exception e) when (ResponseWriter.IsFailure(e))
        {
            Fail(Sender.IsTimedOut ? ResponseFlag.UT : ResponseFlag.DC);
        }
        finally
        {
            // A gRPC client may never end its request.
            Complete(drainsBody: reply is not null || !IsGrpc);
        }
    }

    private void Complete(bool drainsBody)
    {
        var (upload, isAborted, now) = (Sender.Upload, !_response.IsComplete, Services.Time.GetTimestamp());
        if (isAborted)
        {
            Fail(ResponseFlag.DC);
            _client.Abort();
        }

        Idle.Stop();
        EndEdits();
        Message.Clear();
        End(_response.Status, _response.HeadGrpcStatus, BytesRelayed ?? 0, now);
        ForgetEdits();
        Compressor = null;
        Sender.Reset();
        _response.Reset();
        Connection.RequestEnded(isCanceled: Flag == ResponseFlag.DC);
        _client.Complete(isAborted, drainsBody && upload?.ClientFailure is null ? upload?.WhenFinished() ?? Task.CompletedTask : null, now);
    }
}
