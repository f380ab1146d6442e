using System.Net.Sockets;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The general path's sender: makes one attempt with YARP's forwarder, and passes a 101 on to the client.</summary>
internal sealed class YarpSender(IHttpForwarder forwarder, ProxyEngineOptions options, TimeProvider time)
{
    private readonly ForwarderConfigs _configs = new(options.RequestIdleTimeout);

    public async PooledTask<AttemptResult> SendAsync(RequestContext context, AppClient? app, CancellationToken limit)
    {
        var (http, prefix) = (context.Http, app is null ? PeerLink.PeerPrefix : RequestTarget.AppPrefix);
        var (invoker, isHttp1) = app is null ? SelectClient(context) : (app, app.Pool is Http1ConnectionPool);
        var idleTimeout = app is null ? context.Attempts.Policy.IdleTimeout : TimeSpan.Zero;
        var config = _configs.For(context.RequestHeaders, isHttp1, options, idleTimeout);
        var error = await forwarder.SendAsync(http, prefix, invoker, config, context.Transformer, limit);
        if (context.Upgraded is { } upgraded)
        {
            await Upgrade.AcceptAsync(context, upgraded, idleTimeout > TimeSpan.Zero ? idleTimeout : options.StreamIdleTimeout, time);
        }

        if (error == ForwarderError.None)
        {
            return new AttemptResult(error) { HasResponse = true };
        }

        var cause = http.Features.Get<IForwarderErrorFeature>()?.Exception;

        // A broken upload aborts the upstream, whose response then fails through no fault of its own.
        var isAbandoned = http.Response.HasStarted && context.Body.HasFailed && !context.IsResponseComplete;
        var attributed = isAbandoned ? ForwarderError.RequestBodyClient
            : IsIdleDuringUpload(error, http.Response) ? ForwarderError.RequestTimedOut
            : Attribute(error, cause);

        // Kestrel learns of a reset only later. Until then it would try to read the rest of the body, and log an error.
        var isClientReset = attributed == ForwarderError.RequestBodyClient && !http.Response.HasStarted && HasClientSocketFailed(cause);
        if (isClientReset)
        {
            http.Abort();
        }

        return new AttemptResult(attributed, cause)
        {
            HasResponse = context.HasResponse,
            HasStarted = http.Response.HasStarted,
            IsComplete = context.IsResponseComplete,
            IsClientGone = isAbandoned || isClientReset || http.RequestAborted.IsCancellationRequested,
        };
    }

    /// <summary>An external service or a pinned connection gets HTTP/2 only if the service declares it or the request is gRPC.</summary>
    private (HttpMessageInvoker Invoker, bool IsHttp1) SelectClient(RequestContext context)
    {
        var (endpoint, link) = (context.Attempts.Endpoint, context.Attempts.Link);
        var isDirect = endpoint.Target.Outside is not null || context.Affinity is not null;
        var isUpgrade = context.IsUpgrade;
        if (isUpgrade && !isDirect && options.UseKmux)
        {
            return (new HttpMessageInvoker(new UpgradeHandler(link)), true);
        }

        if (isUpgrade || (isDirect && !link.AppNeedsHttp2(context.IsGrpc)))
        {
            return (link.Http1, true);
        }

        var hedge = context.IsOrdinary ? context.Attempts.Hedge : null;
        return (hedge is null ? link.Streams : new HttpMessageInvoker(new HedgingHandler(hedge, context.IsGrpc)), false);
    }

    /// <summary>YARP reports its idle timeout as a failure of the side that the upload waited for, but with a status of its own.</summary>
    private static bool IsIdleDuringUpload(ForwarderError error, HttpResponse response) =>
        error is ForwarderError.RequestBodyClient or ForwarderError.RequestBodyDestination
        && response is { HasStarted: false, StatusCode: StatusCodes.Status408RequestTimeout or StatusCodes.Status504GatewayTimeout };

    /// <summary>YARP blames a failed read on the side that it reads from, but a failing upstream cancels the read of the body.</summary>
    private static ForwarderError Attribute(ForwarderError error, Exception? cause) => error switch
    {
        ForwarderError.RequestBodyClient when cause is AggregateException
        {
            InnerExceptions:
                [OperationCanceledException { CancellationToken.IsCancellationRequested: true }, not OperationCanceledException],
        } => ForwarderError.Request,
        _ => error,
    };

    /// <summary>YARP lists the request body's failure first. The second is the upstream's, whose connection was then closed.</summary>
    private static bool HasClientSocketFailed(Exception? cause)
    {
        var bodyFailure = cause is AggregateException both ? both.InnerException : cause;
        return ExceptionChain.Find<SocketException>(bodyFailure) is not null;
    }
}
