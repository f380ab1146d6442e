using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// What the fast path has already done for a request. Kestrel resumes from here, so routing, load balancing and rate limiting are not
/// applied twice. A null member is a step that was not reached.
/// </summary>
internal sealed class FastPathProgress
{
    /// <summary>When the request came, timestamp.</summary>
    public long Started { get; private set; }

    /// <summary>Whether it was authorised, and taken out of its rate limits.</summary>
    public bool IsAdmitted { get; set; }

    /// <summary>Set when it is not to be forwarded.</summary>
    public Rejection? Rejection { get; set; }

    public RequestPlan? Plan { get; set; }

    /// <summary>Whose turn it is.</summary>
    public EndpointState? Endpoint { get; set; }

    /// <summary>Held for the request, together with a place in the circuit of the plan's cluster.</summary>
    public PeerLink? Link { get; set; }

    /// <summary>Running, the first attempt's too; null also where there are none.</summary>
    public RequestTimeouts? Timeouts { get; set; }

    /// <summary>The request was sent on it. The engine finds the head of the response there, or why there is none.</summary>
    public Http1Exchange? Exchange { get; set; }

    /// <summary>Why the proxy has broken it off.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>For the next request of the connection.</summary>
    public void Restart(long now)
    {
        (Started, IsAdmitted, Flag) = (now, false, ResponseFlag.None);
        (Rejection, Plan, Endpoint, Link, Timeouts, Exchange) = (null, null, null, null, null, null);
    }

    /// <summary>Gives back what is held: it is over, or nobody goes on with it.</summary>
    public void Release()
    {
        Exchange?.ResponseEnded(whole: false);
        Timeouts?.Dispose();
        if (Link is { } link)
        {
            Plan!.Value.Cluster.Circuit.EndRequest();
            link.Release();
        }

        (Link, Timeouts, Exchange) = (null, null, null);
    }
}
