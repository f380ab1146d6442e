using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// The fast path for requests from the local app: routes them, picks an endpoint and sends them over an open kmux link. Retries run in
/// <see cref="RetryingForwarder"/>.
/// </summary>
internal sealed class OutboundFastPath(RequestRouter router, IdentityState identity, TimeProvider time) : FastPathUpstream
{
    public override ValueTask BeginAsync(PlainRequestView request, FastPathProgress begun, CancellationToken cancellation)
    {
        begun.Plan = router.Plan(request);
        if (begun.Plan is { Lane: Lane.Fast, Cluster.Model.Hash: null } plan && plan.Policy.Lane == Lane.Fast
            && identity.Current is { } credentials)
        {
            if (!plan.Cluster.Circuit.TryRequest())
            {
                begun.Rejection = RetryingForwarder.RefuseRequestAsync;
            }
            else if (!TryBegin(plan, credentials, begun, request.Plain.HasBody, cancellation))
            {
                plan.Cluster.Circuit.EndRequest();
            }
        }

        return ValueTask.CompletedTask;
    }

    public override bool Accepts(FastPathProgress begun, int status)
    {
        if (begun.Plan!.Value.Policy.Rules.IsRetriableStatus(status))
        {
            return false;
        }

        var now = time.GetTimestamp();
        begun.Endpoint!.RecordSuccess(now - begun.Started, now);
        return true;
    }

    public override void End(FastPathProgress begun) => begun.Endpoint!.EndRequest();

    private bool TryBegin(
        in RequestPlan plan, PeerCredentials credentials, FastPathProgress begun, bool hasBody, CancellationToken cancellation)
    {
        begun.Endpoint = plan.Cluster.Pick(null, []);
        if (begun.Endpoint is not { } endpoint || endpoint.Load.IsInDoubt(begun.Started))
        {
            return false;
        }

        var link = endpoint.AcquireLink(credentials);
        begun.Exchange = link.Direct?.TryBegin(hasBody, cancellation);
        if (begun.Exchange is null)
        {
            link.Release();
            return false;
        }

        begun.Link = link;
        begun.Timeouts = plan.Policy.StartTimeouts(time.OnCurrentLoop());
        begun.Timeouts?.Begin();
        endpoint.BeginRequest(begun.Started);
        return true;
    }
}
