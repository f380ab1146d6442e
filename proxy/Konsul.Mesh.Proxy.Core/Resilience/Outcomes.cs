using System.Net;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>From answers, and from their absence, to outcomes.</summary>
internal static class Outcomes
{
    public static Outcome Of(HttpStatusCode status) => (int)status switch
    {
        502 or 503 or 504 => Outcome.GatewayFailure,
        >= 500 => Outcome.Failure,
        _ => Outcome.Success,
    };

    /// <summary>As gRPC's statuses map to HTTP's in Envoy; what the caller did wrong is no failure.</summary>
    public static Outcome OfGrpc(int status) => status switch
    {
        2 or 12 or 13 or 15 => Outcome.Failure,
        4 or 14 => Outcome.GatewayFailure,
        _ => Outcome.Success,
    };

    /// <summary>Null when it says nothing about the instance, because the client ended the request or sent nonsense.</summary>
    public static Outcome? OfNoResponse(ForwarderError error) => error switch
    {
        ForwarderError.Request or ForwarderError.RequestTimedOut or ForwarderError.RequestBodyDestination or ForwarderError.ResponseHeaders => Outcome.LocalFailure,
        _ => null,
    };
}
