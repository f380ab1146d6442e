using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>The general path for ingress requests: applies the policy and sessions, then forwards them like outbound requests.</summary>
internal sealed class IngressForwarder(OutboundForwarder peers, IngressPolicy policy, GatewaySessions? sessions, ResponseCache? cache)
{
    public async Task ForwardAsync(RequestContext context, IngressModel ingress)
    {
        var (service, reject) = await policy.AdmitAsync(context, ingress, context.FastPath is { IsAdmitted: true });
        if (service is null || reject is not null)
        {
            context.Cluster = service?.Cluster;
            await context.ReplyAsync(reject!);
            return;
        }

        var filter = cache?.FilterFor(context, service);
        if (sessions is not null)
        {
            await sessions.EnterAsync(context.Http, ingress.Tls is not null);
        }

        policy.EditHeaders(context, service);
        service.ResponseHeaders?.ApplyAtStart(context.Http.Response);
        await peers.ForwardAsync(context, service.Cluster, filter);
    }
}
