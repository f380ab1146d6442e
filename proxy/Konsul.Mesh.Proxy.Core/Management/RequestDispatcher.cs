using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Kestrel's application: validates each request, passes it to the forwarder for its listener and records the result. There is no
/// middleware and no per-request service scope.
/// </summary>
internal sealed class RequestDispatcher(
    Func<IFeatureCollection, RequestContext> createContext,
    InboundForwarder inbound, OutboundForwarder outbound, IngressForwarder ingress, ExposedPathForwarder exposed,
    RequestReporter reporter, Tracer? tracer, BufferBudget buffers, int trustedHops, TimeProvider time) : IHttpApplication<RequestContext>
{
    public RequestContext CreateContext(IFeatureCollection contextFeatures)
    {
        RequestContext? context;
        if (contextFeatures is IHostContextContainer<RequestContext> container)
        {
            context = container.HostContext ??= createContext(contextFeatures);
        }
        else
        {
            context = createContext(contextFeatures);
        }

        context.Enter(contextFeatures);
        context.Trace = context.FastPath?.Trace ?? StartTrace(context);
        return context;
    }

    /// <summary>Probes on exposed paths never wait for buffers, or memory pressure would get the app restarted.</summary>
    public Task ProcessRequestAsync(RequestContext context) =>
        buffers.IsLimited && context.Connection.Listener.Model.Exposed.IsEmpty ? AdmitAsync(context) : DispatchAsync(context);

    public void DisposeContext(RequestContext context, Exception? exception)
    {
        Record(context, exception);
        context.Leave();
    }

    private async Task AdmitAsync(RequestContext context)
    {
        var (admission, decided) = (buffers.Admission, context.FastPath?.HasBuffers);
        if (decided is true)
        {
            admission.Enter();
        }
        else if ( !await admission.EnterAsync(context.Body.Exists && !context.IsGrpc, context.Http.RequestAborted))
        {
            await context.ReplyAsync(LocalReply.Overloaded(context, context.Body.Exists, buffers));
            return;
        }

        try
        {
            await DispatchAsync(context);
        }
        finally
        {
            admission.Leave();
        }
    }

    private Task DispatchAsync(RequestContext context)
    {
        if (HttpMethods.IsConnect(context.Method) && !Upgrade.IsWebSocketOverHttp2(context.Http))
        {
            return context.ReplyAsync(new(
                StatusCodes.Status405MethodNotAllowed, ResponseFlag.DPE,
                "CONNECT is supported only for WebSocket over HTTP/2; use protocol tcp for tunnels"));
        }

        if (context.Target.Error is { } refusal)
        {
            return context.ReplyAsync(new(StatusCodes.Status400BadRequest, ResponseFlag.DPE, refusal));
        }

        if (context.Target.IsRedirect)
        {
            context.Http.Response.Headers.Location = context.Target.Text;
            context.Http.Response.StatusCode = StatusCodes.Status307TemporaryRedirect;
            return Task.CompletedTask;
        }

        if (trustedHops > 0 && context.Connection.Peer is null)
        {
            ForwardedHeaders.UseTrustedAddress(context.Http, trustedHops);
        }

        return context.Connection.Peer is not null
            ? inbound.ForwardAsync(context)
            : context.Connection.Listener.Model.Ingress is { } model ? ingress.ForwardAsync(context, model)
            : !context.Connection.Listener.Model.Exposed.IsEmpty ? exposed.ForwardAsync(context)
            : outbound.ForwardAsync(context);
    }

    /// <summary>Exposed paths serve probes and scrapes, which are not traced.</summary>
    private RequestTrace? StartTrace(RequestContext context)
    {
        if (tracer is null || !context.Connection.Listener.Model.Exposed.IsEmpty)
        {
            return null;
        }

        var trace = context.Trace ?? new RequestTrace(tracer);
        trace.Start(context, context.Connection);
        return trace;
    }

    private void Record(RequestContext context, Exception? exception)
    {
        var http = context.Http;
        var flag = context.Flag != ResponseFlag.None ? context.Flag : exception is not null ? ResponseFlag.DC : context.PeerFlag;
        reporter.RecordFallback(context.FastPath?.Reason ?? FallbackReason.Connection);
        var ended = new CompletedRequest(context, context.Lane, time.GetElapsedTime(context.Started), http.Response.StatusCode, flag)
        {
            BytesReceived = context.BytesReceived,
            BytesSent = context.BytesSent,
            GrpcStatus = context.IsGrpc ? context.TrailingGrpcStatus ?? GrpcStatus.OfHeaders(http.Response) : null,
            Cluster = context.Cluster,
            Endpoint = context.Cluster is null || context.Lane == Lane.Reject ? null : context.Attempts.Endpoint,
        };
        context.Trace?.End(ended, ended.Endpoint is null ? 0 : context.Attempts.Retries);
        reporter.Record(ended);
    }
}
