using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// The fast path's progress on a request. The general path resumes from here, so routing, load balancing and rate limiting are not applied
/// twice. A null member is a step that was not reached.
/// </summary>
internal sealed class FastPathProgress
{
    /// <summary>The timestamp at which the request arrived.</summary>
    public long Started { get; set; }

    /// <summary>Valid once <see cref="Plan"/> is set.</summary>
    public bool IsGrpc { get; set; }

    public FallbackReason Reason { get; set; }

    /// <summary>Whether it was authorized and counted against its rate limits.</summary>
    public bool IsAdmitted { get; set; }

    /// <summary>Whether the buffer budget had room for it.</summary>
    public bool? HasBuffers { get; set; }

    public RequestTokens? Tokens { get; set; }

    /// <summary>Already started. Null also while tracing is off.</summary>
    public RequestTrace? Trace { get; set; }

    /// <summary>Set when it must not be forwarded.</summary>
    public LocalReply? Rejection { get; set; }

    public RequestPlan? Plan { get; set; }

    /// <summary>An ingress service's edits, which follow the route's.</summary>
    public HeaderStep? ResponseHeaders { get; set; }

    /// <summary>Valid once <see cref="Endpoint"/> is set.</summary>
    public HashResult Hash { get; set; }

    public EndpointState? Endpoint { get; set; }

    /// <summary>Held for the request, together with a slot in the circuit breaker of the plan's cluster.</summary>
    public PeerLink? Link { get; set; }

    /// <summary><see cref="PeerLink.Dials"/> when the attempt began.</summary>
    public int Dials { get; set; }

    /// <summary>Already running, for the first attempt too. Null also when there are none.</summary>
    public RequestTimeouts? Timeouts { get; set; }

    public IStartedExchange? Exchange { get; set; }

    /// <summary>The size of a request body that was sent together with the head.</summary>
    public long BytesReceived { get; set; }

    /// <summary>Set when the request body was streamed, so that the general path sees only its rest.</summary>
    public SentBody? Body { get; set; }

    /// <summary>How the first attempt failed, with or without an <see cref="Exchange"/>.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The result of <see cref="EndpointState.ObserveHead"/>.</summary>
    public bool AwaitsGrpcStatus { get; set; }

    /// <summary>Why the proxy aborted the request.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>Whether the first attempt has begun, so that it must be resumed and not repeated.</summary>
    public bool IsSent => Exchange is not null || Failure is not null;

    /// <summary>Clears it for the next request.</summary>
    public void Restart(long now)
    {
        (HasBuffers, AwaitsGrpcStatus) = (null, false);
        (Started, IsAdmitted, Flag, Hash, BytesReceived) = (now, false, ResponseFlag.None, default, 0);
        (Tokens, Rejection, Plan, ResponseHeaders, Endpoint, Failure) = (null, null, null, null, null, null);
    }

    /// <summary>Releases its resources when the request has ended or will not be resumed.</summary>
    public void Release()
    {
        Exchange?.Release();
        Timeouts?.Dispose();
        Body?.Replay.Release();
        if (Link is { } link)
        {
            Plan!.Value.Cluster.Circuit.EndRequest();
            link.Release();
        }

        (Link, Timeouts, Exchange, Body, Failure) = (null, null, null, null, null);
    }
}
