using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Requests of the local app: route, do what the route says, then try instances until one answers.</summary>
internal sealed class PeerForwarding(EngineContext engine, RequestRouter router, PeerAttempts attempts)
{
    private readonly Mirrors _mirrors = new(engine);

    public Task ForwardAsync(RequestContext context)
    {
        return (context.Before?.Plan ?? router.Plan(context)) is { } plan
            ? ForwardAsync(context, plan)
            : ErrorAnswer.WriteAsync(context, StatusCodes.Status404NotFound, ResponseFlag.NR, "no service answers for this host");
    }

    /// <summary>For a request whose destination is known.</summary>
    public Task ForwardAsync(RequestContext context, ClusterState cluster) => ForwardAsync(context, RequestRouter.Plan(context, cluster));

    private Task ForwardAsync(RequestContext context, RequestPlan plan)
    {
        context.Cluster = plan.Cluster;
        return plan.Steps is { } steps ? ForwardAsync(context, plan, steps) : SendAsync(context, plan);
    }

    private async Task ForwardAsync(RequestContext context, RequestPlan plan, RouteSteps steps)
    {
        if (steps.Fault is { } fault && await fault.RunAsync(context, engine.Time).ConfigureAwait(false))
        {
            return;
        }

        if (steps.Answer is { } answer)
        {
            await answer.WriteAsync(context).ConfigureAwait(false);
            return;
        }

        var http = context.Http;
        if (steps.Rewrite is { } rewrite)
        {
            var request = http.Features.GetRequiredFeature<IHttpRequestFeature>();
            request.RawTarget = rewrite.Apply(request.RawTarget);
        }

        steps.RequestHeaders?.Apply(http.Request.Headers);
        steps.ResponseHeaders?.ApplyAtStart(http.Response);
        using var copy = steps.Mirror is { } mirror ? _mirrors.Begin(http, mirror) : null;
        await SendAsync(context, plan).ConfigureAwait(false);
        if (copy is not null)
        {
            await copy.SendAsync(http).ConfigureAwait(false);
        }
    }

    private Task SendAsync(RequestContext context, RequestPlan plan) => engine.Identity.Current is { } credentials
        ? attempts.RunAsync(context, plan, credentials)
        : ErrorAnswer.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, ResponseFlag.NI, "this sidecar has no certificate yet");
}
