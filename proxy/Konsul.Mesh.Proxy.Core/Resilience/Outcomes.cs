using System.Net;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Telemetry.Families;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Maps responses and forwarding errors to outcomes.</summary>
internal static class Outcomes
{
    public static Outcome Of(HttpStatusCode status) => (int)status switch
    {
        502 or 503 or 504 => Outcome.GatewayFailure,
        >= 500 => Outcome.Failure,
        _ => Outcome.Success,
    };

    /// <param name="grpcStatus">That of a trailers-only response.</param>
    public static Outcome OfHead(int status, int? grpcStatus) => grpcStatus is { } code ? OfGrpc(code) : Of((HttpStatusCode)status);

    /// <summary>Includes statuses such as 404 and 429, which are successes for outlier detection.</summary>
    public static bool IsError(int status, int? grpcStatus) => status >= (int)HttpStatusCode.BadRequest || grpcStatus > 0;

    /// <summary>What the head of a response says about the service's load.</summary>
    public static CallResult ResultOf(int status, int? grpcStatus)
    {
        if (!IsError(status, grpcStatus))
        {
            return CallResult.Answered;
        }

        return OfHead(status, grpcStatus) == Outcome.GatewayFailure ? CallResult.Unanswered : CallResult.Inconclusive;
    }

    /// <summary>Follows Envoy's mapping of gRPC to HTTP statuses. Client errors are not failures.</summary>
    public static Outcome OfGrpc(int status) => status switch
    {
        2 or 12 or 13 or 15 => Outcome.Failure,
        4 or 14 => Outcome.GatewayFailure,
        _ => Outcome.Success,
    };

    /// <summary>For a call that ended after its response headers. A deadline is an ordinary end for a stream that has sent data.</summary>
    /// <returns>Null when the client canceled before any data: a hang and a quiet stream look the same.</returns>
    public static Outcome? OfGrpcEnd(int? status, ResponseFlag flag, bool hasData) => (status, flag) switch
    {
        (4, _) or (_, ResponseFlag.UT) => hasData ? Outcome.Success : Outcome.GatewayFailure,
        ({ } code, _) => OfGrpc(code),
        (_, ResponseFlag.UC) => Outcome.LocalFailure,
        _ => hasData || flag == ResponseFlag.None ? Outcome.Success : null,
    };

    /// <summary>Null when the endpoint is not at fault, because the client canceled or sent an invalid request.</summary>
    public static Outcome? OfNoResponse(ForwarderError error) => error switch
    {
        ForwarderError.Request or ForwarderError.RequestTimedOut or ForwarderError.RequestBodyDestination or ForwarderError.ResponseHeaders => Outcome.LocalFailure,
        _ => null,
    };
}
