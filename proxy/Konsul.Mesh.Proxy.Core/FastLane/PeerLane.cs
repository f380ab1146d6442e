using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.FastLane;

/// <summary>Plain requests of the local app: routed, balanced, and sent to an instance to which a link is open. All later attempts are the engine's.</summary>
internal sealed class PeerLane(EngineContext engine, RequestRouter router) : LaneUpstream
{
    public override ValueTask BeginAsync(PlainView request, BegunRequest begun, CancellationToken cancellation)
    {
        begun.Plan = router.Plan(request);
        if (begun.Plan is { Lane: Lane.Fast, Cluster.Model.Hash: null } plan && engine.PolicyOf(plan).Lane == Lane.Fast
            && engine.Identity.Current is { } credentials)
        {
            if (!plan.Cluster.Circuit.TryRequest())
            {
                begun.Rejection = PeerAttempts.RefuseRequestAsync;
            }
            else if (!TryBegin(plan, credentials, begun, request.Plain.HasBody, cancellation))
            {
                plan.Cluster.Circuit.EndRequest();
            }
        }

        return ValueTask.CompletedTask;
    }

    public override bool Takes(BegunRequest begun, int status)
    {
        if (engine.PolicyOf(begun.Plan!.Value).Rules.IsUnwanted(status))
        {
            return false;
        }

        var now = engine.Time.GetTimestamp();
        begun.Endpoint!.AnsweredWell(now - begun.Started, now);
        return true;
    }

    public override void End(BegunRequest begun)
    {
        begun.Endpoint!.Load.End();
        begun.Endpoint.Cluster.Upstream.Active.Add(-1);
        begun.Plan!.Value.Cluster.Retries.Leave();
    }

    private bool TryBegin(in RequestPlan plan, PeerCredentials credentials, BegunRequest begun, bool hasBody, CancellationToken cancellation)
    {
        begun.Endpoint = plan.Cluster.Pick(null, []);
        if (begun.Endpoint is not { } endpoint || endpoint.Load.IsInDoubt(begun.Started))
        {
            return false;
        }

        var link = endpoint.Hold(credentials);
        begun.Exchange = link.Direct?.TryBegin(hasBody, cancellation);
        if (begun.Exchange is null)
        {
            link.Release();
            return false;
        }

        begun.Link = link;
        begun.Limits = AttemptLimits.Of(engine.PolicyOf(plan), engine.Timers);
        begun.Limits?.Begin();
        plan.Cluster.Retries.Enter();
        endpoint.Cluster.Upstream.Active.Add(1);
        endpoint.Load.Begin(begun.Started);
        return true;
    }
}
