using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>How one attempt ended, in YARP's terms on either data path.</summary>
internal readonly record struct AttemptResult(ForwarderError Error, Exception? Cause = null)
{
    /// <summary>Whether the upstream's response headers arrived.</summary>
    public bool HasResponse { get; init; }

    /// <summary>Whether the client has received a part of the response.</summary>
    public bool HasStarted { get; init; }

    /// <summary>Whether the client has received all of it.</summary>
    public bool IsComplete { get; init; }

    public bool IsClientGone { get; init; }

    private bool IsResponseInvalid => Find<HttpIOException>() is
    {
        HttpRequestError: HttpRequestError.InvalidResponse or HttpRequestError.ConfigurationLimitExceeded,
    };

    /// <summary>Classifies a failure by whether the upstream may have processed the request. Malformed messages would fail again.</summary>
    public AttemptOutcome Classify(RequestTimeouts? timeouts) =>
        IsClientGone || HasStarted || timeouts is { IsRequestTimedOut: true } ? AttemptOutcome.Final
        : timeouts is { IsAttemptTimedOut: true } ? AttemptOutcome.TimedOut
        : Find<DialException>() is not null ? AttemptOutcome.Unsent
        : Find<UnprocessedException>() is not null ? AttemptOutcome.Unprocessed
        : Error is ForwarderError.Request or ForwarderError.RequestBodyDestination or ForwarderError.ResponseBodyDestination
            && Find<BadHttpRequestException>() is null && !IsResponseInvalid ? AttemptOutcome.Reset
        : AttemptOutcome.Final;

    /// <summary>Ends a request with this attempt, and flags it if that failed.</summary>
    /// <param name="upstream">The upstream's name in the error message.</param>
    /// <returns>Null after a success, or when it is too late for a reply.</returns>
    public LocalReply? Finish(ProxyRequest request, string upstream, RequestTimeouts? timeouts)
    {
        if (Error == ForwarderError.None)
        {
            return null;
        }

        // YARP aborts a response that has started when its upstream fails or times out, which is not the client's doing.
        var isTimedOut = timeouts is { IsAttemptTimedOut: true };
        var isUpstreamFault = HasStarted
            && (isTimedOut || (Error == ForwarderError.ResponseBodyDestination && Cause is not OperationCanceledException));
        if (IsClientGone && !isUpstreamFault)
        {
            request.Fail(ResponseFlag.DC);
            return null;
        }

        // After a complete response, the upstream has only declined the rest of the request body.
        var reply = IsComplete ? null : ToReply(upstream, isTimedOut);
        request.Fail(reply?.Flag ?? ResponseFlag.None);
        return HasStarted ? null : reply;
    }

    public T? Find<T>() where T : Exception => ExceptionChain.Find<T>(Cause);

    private LocalReply ToReply(string upstream, bool isTimedOut) => Error switch
    {
        _ when Find<BadHttpRequestException>() is { StatusCode: StatusCodes.Status413PayloadTooLarge } => LocalReply.BodyTooLarge,
        _ when Find<BadHttpRequestException>() is { } bad => new(bad.StatusCode, ResponseFlag.DPE, "malformed request"),
        ForwarderError.RequestBodyClient => new(StatusCodes.Status400BadRequest, ResponseFlag.DPE, "malformed request body"),
        _ when Find<DialException>() is { } dial => dial.IsOverflow
            ? LocalReply.Unavailable(ResponseFlag.UO, $"circuit breaker open: too many pending requests to {upstream}")
            : LocalReply.Unavailable(ResponseFlag.UF, $"cannot connect to {upstream}{(dial.Reason.Length > 0 ? ": " : "")}{dial.Reason}"),

        // The flag tells a calling sidecar that it may retry any request.
        _ when Find<UnprocessedException>() is not null => LocalReply.Unavailable(ResponseFlag.UF, $"{upstream} refused the request"),
        _ when IsResponseInvalid => BadGateway($"invalid response from {upstream}"),
        _ when isTimedOut || Error == ForwarderError.RequestTimedOut =>
            new(StatusCodes.Status504GatewayTimeout, ResponseFlag.UT, $"request to {upstream} timed out"),
        ForwarderError.RequestCanceled or ForwarderError.RequestBodyCanceled or ForwarderError.ResponseBodyCanceled
            or ForwarderError.ResponseBodyClient or ForwarderError.UpgradeRequestClient or ForwarderError.UpgradeResponseClient
            or ForwarderError.UpgradeRequestCanceled or ForwarderError.UpgradeResponseCanceled => LocalReply.Canceled,
        _ => BadGateway($"{upstream} closed the connection before the response was complete"),
    };

    private LocalReply BadGateway(string reason) =>
        new(StatusCodes.Status502BadGateway, ResponseFlag.UC, reason) { GrpcCode = GrpcStatus.OfReset(Cause) };
}
