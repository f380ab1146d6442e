using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Maps a forwarding failure to a status code, a response flag and a local reply.</summary>
internal static class UpstreamErrorReply
{
    public static Exception? ExceptionOf(RequestContext context) => context.Http.Features.Get<IForwarderErrorFeature>()?.Exception;

    /// <param name="error">How its last attempt ended.</param>
    /// <param name="upstream">The upstream's name in the error message.</param>
    /// <param name="timedOut">Whether a route timeout expired.</param>
    public static Task WriteAsync(RequestContext context, ForwarderError error, string upstream, bool timedOut = false) =>
        WriteAsync(context, error, ExceptionOf(context), upstream, timedOut);

    private static Task WriteAsync(RequestContext context, ForwarderError error, Exception? cause, string upstream, bool timedOut)
    {
        // YARP aborts a response that has started when its upstream fails or times out, which is not the client's doing.
        var isUpstreamFault = context.Http.Response.HasStarted
            && (timedOut || (error == ForwarderError.ResponseBodyDestination && cause is not OperationCanceledException));
        if (context.Http.RequestAborted.IsCancellationRequested && !isUpstreamFault)
        {
            context.Flag = context.Flag == ResponseFlag.None ? ResponseFlag.DC : context.Flag;
            return Task.CompletedTask;
        }

        if (context.IsResponseComplete)
        {
            // The response is complete; the upstream only declined the rest of the request body.
            return Task.CompletedTask;
        }

        var (status, flag, reason) = error switch
        {
            _ when ExceptionChain.Find<BadHttpRequestException>(cause) is { } bad =>
                (bad.StatusCode, ResponseFlag.DPE, "malformed request"),
            ForwarderError.RequestBodyClient => (StatusCodes.Status400BadRequest, ResponseFlag.DPE, "malformed request body"),
            _ when ExceptionChain.Find<DialException>(cause) is { } dial => dial.IsOverflow
                ? (StatusCodes.Status503ServiceUnavailable, ResponseFlag.UO,
                    $"circuit breaker open: too many pending requests to {upstream}")
                : (StatusCodes.Status503ServiceUnavailable, ResponseFlag.UF,
                    $"cannot connect to {upstream}{(dial.Reason.Length > 0 ? ": " : "")}{dial.Reason}"),
            // The flag tells a calling sidecar that it may retry any request.
            _ when ExceptionChain.Find<UnprocessedException>(cause) is not null =>
                (StatusCodes.Status503ServiceUnavailable, ResponseFlag.UF, $"{upstream} refused the request"),
            _ when AttemptFailure.IsResponseInvalid(cause) =>
                (StatusCodes.Status502BadGateway, ResponseFlag.UC, $"invalid response from {upstream}"),
            _ when timedOut || error == ForwarderError.RequestTimedOut =>
                (StatusCodes.Status504GatewayTimeout, ResponseFlag.UT, $"request to {upstream} timed out"),
            ForwarderError.RequestCanceled or ForwarderError.RequestBodyCanceled or ForwarderError.ResponseBodyCanceled
                or ForwarderError.ResponseBodyClient or ForwarderError.UpgradeRequestClient or ForwarderError.UpgradeResponseClient
                or ForwarderError.UpgradeRequestCanceled or ForwarderError.UpgradeResponseCanceled =>
                (StatusCodes.Status502BadGateway, ResponseFlag.DC, "the client canceled the request"),
            _ => (StatusCodes.Status502BadGateway, ResponseFlag.UC, $"{upstream} closed the connection before the response was complete"),
        };
        if (context.Http.Response.HasStarted)
        {
            context.Flag = context.Flag == ResponseFlag.None ? flag : context.Flag;
            return Task.CompletedTask;
        }

        context.Clear();
        return context.ReplyAsync(new(status, flag, reason) { GrpcCode = flag == ResponseFlag.UC ? GrpcStatus.OfReset(cause) : null });
    }
}
