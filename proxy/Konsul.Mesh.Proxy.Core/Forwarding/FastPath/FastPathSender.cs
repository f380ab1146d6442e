using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The fast path's sender: makes one attempt by copying bytes, whichever protocols the client and the upstream speak.</summary>
internal sealed class FastPathSender(FastPathRequest request, IFastPathClient client, ResponseWriter writer)
{
    private volatile IUpstreamExchange? _exchange;
    private volatile Action? _cancelHedge;
    private volatile bool _isIdle;
    private RequestTimeouts? _timeouts;
    private RouteIdleTimeout? _routeIdle;
    private int _wholeBodySent;
    private bool _isResponseAccepted;

    /// <summary>That of the latest attempt; null unless the body is streamed.</summary>
    public RequestUpload? Upload { get; private set; }

    public long BytesReceived => Upload?.Count ?? _wholeBodySent;

    public bool CanReplay => !_isResponseAccepted && (Upload?.CanReplay ?? _wholeBodySent <= request.Services.Options.RetryBufferBytes);

    public bool IsTimedOut => _isIdle || _timeouts is { IsAttemptTimedOut: true } || _routeIdle is { HasExpired: true };

    /// <summary>Whether the route's idle timeout replaces those of the proxy.</summary>
    public bool HasRouteIdleTimeout => _routeIdle is not null;

    public bool IsClientGone => client.Aborted.IsCancellationRequested || (Upload?.ClientFailure is not null && !IsMalformed);

    /// <summary>A client that may half-close can still read why its truncated body was rejected.</summary>
    private bool IsMalformed => Upload?.ClientFailure is { } failure && (failure is HttpIOException || request.Plain.Head.Closes);

    private bool IsFromPeer => request.Cluster is not null && request.Attempts.Endpoint.Target.Outside is null;

    /// <summary>Only browsers get early hints: other clients may mistake a 103 for the final response.</summary>
    private ResponseWriter? Hints => request.Plain is { Head.Navigates: true, Method: "GET", HasBody: false } ? writer : null;

    /// <param name="routeIdle">Disposed when the attempt ends. Null for a route without an idle timeout.</param>
    public async PooledTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts, RouteIdleTimeout? routeIdle)
    {
        (_timeouts, _routeIdle, _isIdle) = (timeouts, routeIdle, false);
        var limit = routeIdle?.Token ?? timeouts?.Attempt ?? default;
        var registration = limit.UnsafeRegister(static s => ((FastPathSender)s!).Interrupt(), this);
        var hedge = app is null && Hints is null ? request.Attempts.Hedge : null;
        var (hasResponse, isResend) = (false, false);
        while (true)
        {
            Exception? failure = null;
            try
            {
                if (hedge is not null)
                {
                    await HedgeAsync(hedge);
                }
                else
                {
                    _exchange = await ConnectAsync(app?.Pool, app is null ? request.Attempts.Link : null, request.Message, isResend, limit);
                    await WriteAsync(_exchange, request.Message);
                    EndWrite(_exchange, request.Message);
                    var count = await _exchange.ReceiveAsync();
                    await ReadHeadAsync(_exchange, count, request.Message);
                }

                hasResponse = true;
                failure = await RelayAsync(_exchange!);
            }
            catch (Exception e)
            {
                failure = e;
            }

            Upload?.Stop();
            (var exchange, _exchange) = (_exchange, null);
            exchange?.Dispose();
            if (!writer.HasUnsentEnd)
            {
                request.Message.Clear();
            }

            if (!hasResponse && exchange is not null && !IsTimedOut && !IsClientGone && ResponseWriter.IsFailure(failure!))
            {
                if (!isResend && !request.IsStreamed && exchange.CanResend(failure!, HttpMethod.Parse(request.Method)))
                {
                    isResend = true;
                    continue;
                }

                failure = exchange.Translate(failure!);
            }

            registration.Unregister();
            routeIdle?.Dispose();
            return failure is null ? new(ForwarderError.None) { HasResponse = true } : Describe(failure, hasResponse);
        }
    }

    public void OnIdleTimeout()
    {
        _isIdle = true;
        Interrupt();
    }

    public void Reset()
    {
        Upload?.StopBuffering();
        (Upload, _timeouts, _wholeBodySent, _isResponseAccepted, _isIdle) = (null, null, 0, false, false);
        _routeIdle = null;
    }

    private ValueTask<IUpstreamExchange> ConnectAsync(
        HttpMessageHandler? pool, PeerLink? link, MessageBuffer message, bool isFresh, CancellationToken limit)
    {
        limit.ThrowIfCancellationRequested();
        client.Aborted.ThrowIfCancellationRequested();
        request.WriteHead(message);
        return new UpstreamConnector(request, message, Hints, isFresh, limit).BeginAsync(pool, link);
    }

    /// <summary>Writes a whole request, or starts its upload. <see cref="EndWrite"/> follows.</summary>
    private ValueTask WriteAsync(IUpstreamExchange exchange, MessageBuffer message)
    {
        if (request.Body is { } whole)
        {
            message.Append(whole.Span);
            _wholeBodySent = whole.Length;
            return exchange.WriteWholeAsync(message);
        }

        ref readonly var plain = ref request.Plain;
        Upload = Upload?.Retry() ?? new RequestUpload(
            client.BeginBody(), plain.Head.Length, plain.Head.AnnouncesTrailers ? request.Header("Trailer").ToString() : null,
            new ReplayBuffer(request.Services.Options.RetryBufferBytes, request.Services.Options.Buffers), request.Idle);
        Upload.Start(exchange, message);
        return default;
    }

    private void EndWrite(IUpstreamExchange exchange, MessageBuffer message)
    {
        if (!request.IsStreamed)
        {
            exchange.EndRequest(isComplete: true);
            message.Clear();
        }
    }

    /// <summary>Sets the exchange's response. It rarely has to wait after the first receive, which the caller makes.</summary>
    private Task ReadHeadAsync(IUpstreamExchange exchange, int received, MessageBuffer to) =>
        TryCopyHead(exchange, received, to) is var isPlain && isPlain is true && (!exchange.Response.WaitsForBody || exchange.HasBodyBegun)
            ? Task.CompletedTask
            : FinishHeadAsync(exchange, isPlain, to);

    private async Task FinishHeadAsync(IUpstreamExchange exchange, bool? isPlain, MessageBuffer to)
    {
        while (isPlain is null)
        {
            isPlain = TryCopyHead(exchange, await exchange.ReceiveAsync(), to);
        }

        if (!isPlain.Value)
        {
            var parsed = await exchange.ParseHeadAsync(request.Method == "HEAD");
            exchange.Response = parsed.CopyTo(to, IsFromPeer);
        }

        request.Idle.Touch();
        while (exchange.Response.WaitsForBody && !exchange.HasBodyBegun)
        {
            _timeouts?.ResponseStarted();
            exchange.Received(await exchange.ReceiveAsync());
        }
    }

    /// <summary>Relays the response, unless it is discarded for a retry.</summary>
    private PooledTask<Exception?> RelayAsync(IUpstreamExchange exchange)
    {
        ref readonly var response = ref exchange.Response;
        var hasLength = response.Framing is BodyFraming.Length or BodyFraming.None;
        if (_isResponseAccepted = request.AcceptResponse(response.Status, response.Flags, response.Head.GrpcStatus, hasLength))
        {
            Upload?.StopBuffering();
        }

        if (_isResponseAccepted && request.Compressor is { } compressor && writer.NegotiateCompression(exchange))
        {
            return writer.RelayAsync(exchange, compressor);
        }

        if (Upload is { IsComplete: false } || exchange is not Http1UpstreamExchange http1 || !http1.TryPeekWholeBody(out var body))
        {
            return _isResponseAccepted ? writer.RelayAsync(exchange, compressor: null) : default;
        }

        if (_isResponseAccepted)
        {
            writer.PrepareWhole(exchange, body);
        }

        http1.EndWhole(body.Length);
        return default;
    }

    private async Task HedgeAsync(RequestHedge hedge)
    {
        // Not disposed: it has no timer or parent, and a timeout may cancel it at any time.
        var (loop, interrupted) = (EventLoop.Current, new CancellationTokenSource());
        _cancelHedge = interrupted.Cancel;
        request.Message.Clear();
        _timeouts?.Attempt.ThrowIfCancellationRequested();
        try
        {
            var winner = await hedge.SendAsync(SendOnLoopAsync, static r => r.Exchange.Response.Status, interrupted.Token);
            request.Message.TakeFrom(winner.Message);
            _exchange = winner.Exchange;
            if (interrupted.IsCancellationRequested)
            {
                winner.Exchange.Abort();
            }
        }
        finally
        {
            _cancelHedge = null;
            await new LoopSwitch(loop);
        }

        async Task<HedgedResponse> SendOnLoopAsync(PeerLink link, CancellationToken lost)
        {
            await new LoopSwitch(loop);
            var (message, exchange) = (new MessageBuffer(request.Services.Options.Buffers), default(IUpstreamExchange));
            try
            {
                exchange = await ConnectAsync(pool: null, link, message, isFresh: false, lost);
                await WriteAsync(exchange, message);
                EndWrite(exchange, message);
                await ReadHeadAsync(exchange, await exchange.ReceiveAsync(), message);
                return new HedgedResponse(exchange, message);
            }
            catch (Exception e)
            {
                exchange?.Dispose();
                message.Clear();
                throw exchange?.Translate(e) ?? e;
            }
        }
    }

    /// <returns>Whether the head is plain; null when more of it must arrive first.</returns>
    private bool? TryCopyHead(IUpstreamExchange exchange, int received, MessageBuffer to)
    {
        var bytes = exchange.Received(received);
        var limit = Math.Min(request.Services.Options.MaxResponseHeadBytes, PlainResponse.MaxHeadBytes);
        var isPlain = PlainResponse.TryCopy(
            bytes[..Math.Min(bytes.Length, limit)], request.Method == "HEAD", exchange.IsHttp2, IsFromPeer,
            to, out exchange.Response);
        if (isPlain is not true)
        {
            to.Clear();
        }

        return isPlain is null && bytes.Length >= limit ? false : isPlain;
    }

    private AttemptResult Describe(Exception failure, bool hasResponse)
    {
        AttemptResult result = IsMalformed ? new(ForwarderError.RequestBodyClient, new BadHttpRequestException("Malformed request body."))
            : IsClientGone ? new(ForwarderError.RequestCanceled)
            : IsTimedOut ? new(ForwarderError.RequestTimedOut)
            : new(hasResponse ? ForwarderError.ResponseBodyDestination : ForwarderError.Request, failure);

        // An unexpected exception may have come in the middle of the response.
        var hasStarted = _isResponseAccepted && !ResponseWriter.IsFailure(failure);
        return result with { HasResponse = hasResponse, HasStarted = hasStarted, IsClientGone = IsClientGone };
    }

    /// <summary>Ends whatever the request waits for, because a timeout has expired.</summary>
    private void Interrupt()
    {
        // Aborting may start the next attempt or request inline.
        var (exchange, cancelHedge) = (_exchange, _cancelHedge);
        if (writer.IsWaitingForClient)
        {
            client.Abort();
        }

        cancelHedge?.Invoke();
        exchange?.Abort();
    }

    private readonly record struct HedgedResponse(IUpstreamExchange Exchange, MessageBuffer Message) : IDisposable
    {
        public void Dispose()
        {
            Exchange.Dispose();
            Message.Clear();
        }
    }
}
