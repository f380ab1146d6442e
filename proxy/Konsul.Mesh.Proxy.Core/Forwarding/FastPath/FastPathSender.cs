using System.Runtime.CompilerServices;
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
    private int _wholeBodySent;
    private bool _isResponseAccepted;

    /// <summary>That of the latest attempt; null unless the body is streamed.</summary>
    public RequestUpload? Upload { get; private set; }

    public long BytesReceived => Upload?.Count ?? _wholeBodySent;

    public bool CanReplay => !_isResponseAccepted && (Upload?.CanReplay ?? _wholeBodySent <= request.Services.Options.RetryBufferBytes);

    public bool IsTimedOut => _isIdle || _timeouts is { IsAttemptTimedOut: true };

    public bool IsClientGone => client.Aborted.IsCancellationRequested || (Upload?.ClientFailure is not null && !IsMalformed);

    /// <summary>A client that may half-close can still read why its truncated body was rejected.</summary>
    private bool IsMalformed => Upload?.ClientFailure is { } failure && (failure is HttpIOException || request.Plain.Head.Closes);

    /// <summary>Only browsers get early hints: other clients may mistake a 103 for the final response.</summary>
    private ResponseWriter? Hints => request.Plain is { Head.Navigates: true, Method: "GET", HasBody: false } ? writer : null;

    [AsyncMethodBuilder(typeof(PooledTaskBuilder<>))]
    public async ValueTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts)
    {
        (_timeouts, _isIdle) = (timeouts, false);
        var limit = timeouts?.Attempt ?? default;
        var registration = limit.UnsafeRegister(static s => ((FastPathSender)s!).Interrupt(), this);
        var (failure, response) = (default(Exception), default(UpstreamResponse));
        try
        {
            response = await (app is null && request.Attempts.Hedge is { } hedge && Hints is null
                ? HedgeAsync(hedge, limit)
                : ExchangeAsync(app?.Pool, app is null ? request.Attempts.Link : null, request.Message, limit));
            var head = response.Head;
            if (_isResponseAccepted = request.AcceptResponse(head.Status, head.Flags, head.Head.GrpcStatus))
            {
                Upload?.StopBuffering();
                failure = await writer.RelayAsync(response.Exchange, head);
            }
        }
        catch (Exception e)
        {
            failure = e;
        }

        registration.Unregister();
        Upload?.Stop();
        _exchange = null;
        response.Exchange?.Dispose();
        request.Message.Clear();
        var hasResponse = response.Exchange is not null;
        return failure is null ? new(ForwarderError.None) { HasResponse = true } : Describe(failure, hasResponse);
    }

    public void OnIdleTimeout()
    {
        _isIdle = true;
        Interrupt();
    }

    public void Reset()
    {
        Upload?.StopBuffering();
        (Upload, _timeouts, _wholeBodySent, _isResponseAccepted) = (null, null, 0, false);
    }

    /// <summary>Sends the request to an app's pool or over a link, and waits for the response head.</summary>
    /// <param name="message">Carries the request, and then gets the response head.</param>
    [AsyncMethodBuilder(typeof(PooledTaskBuilder<>))]
    private async ValueTask<UpstreamResponse> ExchangeAsync(
        HttpMessageHandler? pool, PeerLink? link, MessageBuffer message, CancellationToken limit)
    {
        for (var isResend = false; ; isResend = true)
        {
            IUpstreamExchange? exchange = null;
            try
            {
                limit.ThrowIfCancellationRequested();
                client.Aborted.ThrowIfCancellationRequested();
                request.WriteHead(message);
                _exchange = exchange = await new UpstreamConnector(request, message, Hints, isResend, limit).BeginAsync(pool, link);
                if (request.Body is { } whole)
                {
                    message.Append(whole.Span);
                    _wholeBodySent = whole.Length;
                    await exchange.WriteWholeAsync(message);
                    exchange.EndRequest(isComplete: true);
                    message.Clear();
                }
                else
                {
                    StartUpload(exchange, message);
                }

                bool? isPlain;
                PlainResponse head;
                do
                {
                    var count = await exchange.ReceiveAsync();
                    isPlain = TryCopyHead(exchange, count, message, out head);
                }
                while (isPlain is null);

                if (!isPlain.Value)
                {
                    head = (await exchange.ParseHeadAsync(request.Method == "HEAD")).CopyTo(message, isFromPeer: link is not null);
                }

                while (head.WaitsForBody && !exchange.HasBodyBegun(head))
                {
                    _timeouts?.ResponseStarted();
                    exchange.Received(await exchange.ReceiveAsync());
                }

                return new UpstreamResponse(exchange, head, message);
            }
            catch (Exception e)
            {
                message.Clear();
                Upload?.Stop();
                exchange?.Dispose();
                if (exchange is null || _isIdle || limit.IsCancellationRequested || IsClientGone || !ResponseWriter.IsFailure(e))
                {
                    throw;
                }

                if (isResend || request.IsStreamed || !exchange.CanResend(e, HttpMethod.Parse(request.Method)))
                {
                    throw exchange.Translate(e);
                }
            }
        }
    }

    private async ValueTask<UpstreamResponse> HedgeAsync(RequestHedge hedge, CancellationToken limit)
    {
        // Not disposed: it has no timer or parent, and a timeout may cancel it at any time.
        var (loop, interrupted) = (EventLoop.Current, new CancellationTokenSource());
        _cancelHedge = interrupted.Cancel;
        request.Message.Clear();
        limit.ThrowIfCancellationRequested();
        try
        {
            var winner = await hedge.SendAsync(SendOnLoopAsync, static r => r.Head.Status, interrupted.Token);
            request.Message.TakeFrom(winner.Message);
            _exchange = winner.Exchange;
            if (interrupted.IsCancellationRequested)
            {
                winner.Exchange.Abort();
            }

            return winner;
        }
        finally
        {
            _cancelHedge = null;
            await new LoopSwitch(loop);
        }

        async Task<UpstreamResponse> SendOnLoopAsync(PeerLink link, CancellationToken lost)
        {
            await new LoopSwitch(loop);
            return await ExchangeAsync(pool: null, link, new MessageBuffer(), lost);
        }
    }

    private void StartUpload(IUpstreamExchange exchange, MessageBuffer message)
    {
        var head = request.Plain.Head;
        Upload = Upload?.Retry() ?? new RequestUpload(
            client.BeginBody(), head.Length, head.AnnouncesTrailers ? request.Header("Trailer").ToString() : null,
            new ReplayBuffer(request.Services.Options.RetryBufferBytes), request.Idle);
        Upload.Start(exchange, message);
    }

    /// <returns>Whether the head is plain; null when more of it must arrive first.</returns>
    private bool? TryCopyHead(IUpstreamExchange exchange, int received, MessageBuffer to, out PlainResponse response)
    {
        var bytes = exchange.Received(received);
        var limit = Math.Min(request.Services.Options.MaxResponseHeadBytes, PlainResponse.MaxHeadBytes);
        var isPlain = PlainResponse.TryCopy(
            bytes[..Math.Min(bytes.Length, limit)], request.Method == "HEAD", exchange.IsHttp2, to, out response);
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

    private readonly record struct UpstreamResponse(IUpstreamExchange Exchange, PlainResponse Head, MessageBuffer Message) : IDisposable
    {
        public void Dispose()
        {
            Exchange.Dispose();
            Message.Clear();
        }
    }
}
