using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Routes requests from the local app, applies the route's actions and forwards them with retries.</summary>
internal sealed class OutboundForwarder(
    RequestRouter router, RetryingForwarder attempts, RequestMirror mirrors, IdentityState identity, TimeProvider time)
{
    public Task ForwardAsync(RequestContext context)
    {
        return (context.FastPath?.Plan ?? router.Plan(context)) is { } plan
            ? ForwardAsync(context, plan, filter: null)
            : context.ReplyAsync(Unroutable(context));
    }

    /// <summary>For a request whose destination is known.</summary>
    public Task ForwardAsync(RequestContext context, RoutedCluster cluster, SendFilter? filter = null) =>
        ForwardAsync(context, context.FastPath?.Plan ?? router.Plan(context, cluster), filter);

    public static LocalReply NoIdentity { get; } = LocalReply.Unavailable(ResponseFlag.NI, "the proxy has no certificate yet");

    /// <summary>If a captured address has left the mesh, closing the connection lets the client's next one pass through.</summary>
    public static LocalReply Unroutable(IRequestView request) => request.Connection.Destination is null
        ? LocalReply.NoRoute
        : LocalReply.Unavailable(ResponseFlag.UH, "no healthy upstream") with { ClosesConnection = true };

    private Task ForwardAsync(RequestContext context, RequestPlan plan, SendFilter? filter)
    {
        context.Cluster = plan.Cluster;
        return plan.Steps is { } steps ? ForwardAsync(context, plan, steps, filter) : SendAsync(context, plan, filter);
    }

    private async Task ForwardAsync(RequestContext context, RequestPlan plan, RouteSteps steps, SendFilter? filter)
    {
        if (steps.Fault is { } fault && await InjectFaultAsync(context, fault))
        {
            return;
        }

        if (steps.Response is { } response)
        {
            await response.WriteAsync(context.Http);
            return;
        }

        var http = context.Http;
        if (steps.Rewrite is { } rewrite)
        {
            var request = http.Features.GetRequiredFeature<IHttpRequestFeature>();
            request.RawTarget = rewrite.Apply(request.RawTarget);
        }

        steps.RequestHeaders?.Apply(context.EditHeaders());
        steps.ResponseHeaders?.ApplyAtStart(http.Response);
        using var copy = steps.Mirror is { } mirror ? mirrors.Begin(context, mirror) : null;
        await SendAsync(context, plan, filter);
        if (copy is not null)
        {
            context.Trace?.Inject(context.EditHeaders());
            await copy.SendAsync(http, context.TraceId);
        }
    }

    private Task SendAsync(RequestContext context, RequestPlan plan, SendFilter? filter) =>
        filter is null ? SendAsync(context, plan) : FilterAsync(context, plan, filter);

    /// <summary>A method of its own, so that other requests do not allocate the closure.</summary>
    private Task FilterAsync(RequestContext context, RequestPlan plan, SendFilter filter) => filter(plan, () => SendAsync(context, plan));

    private Task SendAsync(RequestContext context, RequestPlan plan) =>
        identity.Current is { } credentials ? attempts.RunAsync(context, plan, credentials)
        : context.ReplyAsync(NoIdentity);

    /// <returns>True when the request has ended.</returns>
    private async ValueTask<bool> InjectFaultAsync(RequestContext context, FaultStep fault)
    {
        if (fault.NextDelay() is { } delay)
        {
            await Task.Delay(delay, time, context.Http.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (context.Http.RequestAborted.IsCancellationRequested)
            {
                context.Flag = ResponseFlag.DC;
                return true;
            }
        }

        if (fault.NextAbort() is not { } status)
        {
            return false;
        }

        await context.ReplyAsync(new(status, ResponseFlag.FI, "aborted by fault injection"));
        return true;
    }
}
