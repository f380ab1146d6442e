using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Kestrel's application: validates each request, passes it to the pipeline of its listener and records the result. There is no
/// middleware and no per-request service scope.
/// </summary>
internal sealed class RequestDispatcher(
    ForwardingServices services, YarpSender sender, InboundPipeline inbound, OutboundPipeline outbound, IngressPipeline ingress,
    ExposedPathForwarder exposed) : IHttpApplication<RequestContext>
{
    public RequestContext CreateContext(IFeatureCollection contextFeatures)
    {
        var container = contextFeatures as IHostContextContainer<RequestContext>;
        var context = container?.HostContext ?? new RequestContext(contextFeatures, services, sender);
        container?.HostContext = context;
        if (context.Carrier is { } carrier)
        {
            services.Reporter.RecordFallback((carrier.Interceptor as FastPathConnection)?.OnKestrelRequest() ?? FallbackReason.Connection);
        }

        context.Enter(contextFeatures);
        context.MirrorSample = (context.Carrier?.Interceptor as FastPathConnection)?.TakeMirrorSample();
        context.Trace = StartTrace(context);
        return context;
    }

    public Task ProcessRequestAsync(RequestContext context)
    {
        var mayTunnelInKestrel = context.Carrier is not null && HttpMethods.IsConnect(context.Method);
        return mayTunnelInKestrel ? RespondAndRelayAsync(context) : context.RespondAsync(DispatchAsync(context));
    }

    public void DisposeContext(RequestContext context, Exception? exception)
    {
        context.Fail(exception is null ? ResponseFlag.None : ResponseFlag.DC);
        if (context.Tunnel is { } tunnel && !HttpMethods.IsConnect(context.Method))
        {
            context.Http.Features.GetRequiredFeature<LentConnection>().KeepFor(tunnel);
        }

        context.Leave();
    }

    /// <summary>Kestrel ends an HTTP/2 stream with its request, so here the request has to wait for its tunnel.</summary>
    private async Task RespondAndRelayAsync(RequestContext context)
    {
        try
        {
            await context.RespondAsync(DispatchAsync(context));
        }
        finally
        {
            await (context.Tunnel?.RunAsync() ?? Task.CompletedTask);
        }
    }

    private PooledTask<LocalReply?> DispatchAsync(RequestContext context)
    {
        var (isPeer, listener) = (context.Connection.Peer is not null, context.Connection.Listener.Model);
        RequestPipeline pipeline = isPeer ? inbound : listener.Ingress is null ? outbound : ingress;
        context.Destination = pipeline.Resolve(context);
        if (HttpMethods.IsConnect(context.Method) && !Upgrade.IsWebSocketOverHttp2(context.Http))
        {
            return new(RequestPipeline.Reject(context, new LocalReply(
                StatusCodes.Status405MethodNotAllowed, ResponseFlag.DPE,
                "CONNECT is supported only for WebSocket over HTTP/2; use protocol tcp for tunnels")));
        }

        if (context.Target.Error is { } refusal)
        {
            return new(RequestPipeline.Reject(context, new LocalReply(StatusCodes.Status400BadRequest, ResponseFlag.DPE, refusal)));
        }

        if (context.Target.IsRedirect)
        {
            var redirect = LocalReply.FromRoute(StatusCodes.Status307TemporaryRedirect, [new("Location", context.Target.Text)], body: []);
            return new(RequestPipeline.Reject(context, redirect));
        }

        if (context.TrustedHops > 0)
        {
            ForwardedHeaders.UseTrustedAddress(context.Http, context.TrustedHops);
        }

        // Probes never wait for buffers, or memory pressure would get the app restarted.
        if (!isPeer && !listener.Exposed.IsEmpty)
        {
            return exposed.ForwardAsync(context);
        }

        return OutboundPipeline.MayNeedLoading(context) ? LoadAndProcessAsync(context) : pipeline.ProcessAsync(context);
    }

    private async PooledTask<LocalReply?> LoadAndProcessAsync(RequestContext context)
    {
        var isValid = await OutboundPipeline.LoadAsync(context);
        context.Destination = outbound.Resolve(context);

        // A service whose entry is invalid must not be taken for one that has left the mesh.
        return isValid || context.Destination.Cluster is not null
            ? await outbound.ProcessAsync(context)
            : OutboundPipeline.Unroutable(context);
    }

    /// <summary>Exposed paths serve probes and scrapes, which are not traced.</summary>
    private RequestTrace? StartTrace(RequestContext context)
    {
        if (services.Tracer is not { } tracer || !context.Connection.Listener.Model.Exposed.IsEmpty)
        {
            return null;
        }

        var trace = context.Trace ?? new RequestTrace(tracer);
        trace.Start(context, context.Connection);
        return trace;
    }
}
