using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>The fast path for HTTP/1.1 ingress requests: applies the policy, then sends them like outbound requests.</summary>
internal sealed class IngressFastPath(OutboundFastPath peers, IngressPolicy policy, bool hasSessions, bool hasCache)
    : FastPathUpstream(peers.Tokens, peers.Tracer)
{
    public override async ValueTask BeginAsync(FastPathRequestView request, FastPathProgress progress, CancellationToken aborted)
    {
        progress.Reason = FallbackReason.Route;
        if (hasSessions || request.Connection.Listener.Model.Ingress is not { } ingress)
        {
            return;
        }

        (var service, progress.Rejection) = await policy.AdmitAsync(request, ingress, isCounted: false);
        progress.IsAdmitted = true;
        if (progress.Rejection is not null)
        {
            progress.Plan = service is null ? null : new RequestPlan(service.Cluster, RoutePolicy.Default);
            return;
        }

        if (service is null || service.RequestHeaders is { IsVerbatim: false } || service.ResponseHeaders is { IsVerbatim: false }
            || (hasCache && CacheRules.IsCacheable(request, service)))
        {
            return;
        }

        policy.EditHeaders(request, service);
        progress.ResponseHeaders = service.ResponseHeaders;
        await peers.BeginAsync(request, service.Cluster, progress, aborted);
    }

    public override bool Accepts(FastPathProgress progress, in PlainResponse response) => peers.Accepts(progress, response);

    public override void End(FastPathProgress progress) => peers.End(progress);
}
