using Konsul.Mesh.Proxy.Core.Gateway;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Http;

/// <summary>What the HTTP engine calls for each request: authorise, route, pick, forward, measure. No routing middleware and no
/// services per request.</summary>
internal sealed class HttpForwarding : IHttpApplication<RequestContext>
{
    private readonly EngineContext _engine;
    private readonly AppForwarding _inbound;
    private readonly PeerForwarding _outbound;
    private readonly IngressForwarding _ingress;
    private readonly ExposedForwarding _exposed;
    private volatile bool _isEnding;

    /// <param name="engine">Shared parts.</param>
    /// <param name="inbound">For requests of peers.</param>
    /// <param name="outbound">For requests of the local app, and from outside.</param>
    /// <param name="exposed">For what everybody may ask the app.</param>
    public HttpForwarding(EngineContext engine, AppForwarding inbound, PeerForwarding outbound, ExposedForwarding exposed) =>
        (_engine, _inbound, _outbound, _ingress, _exposed) = (engine, inbound, outbound, new IngressForwarding(engine, outbound), exposed);

    /// <summary>Whether clients are to go elsewhere with their next request.</summary>
    public bool IsEnding => _isEnding;

    public void End() => _isEnding = true;

    public long Timestamp() => _engine.Time.GetTimestamp();

    public RequestContext CreateContext(IFeatureCollection contextFeatures)
    {
        RequestContext? context;
        if (contextFeatures is IHostContextContainer<RequestContext> container)
        {
            context = container.HostContext ??= new RequestContext(this, _engine, contextFeatures);
        }
        else
        {
            context = new RequestContext(this, _engine, contextFeatures);
        }

        context.Enter(contextFeatures);
        return context;
    }

    public Task ProcessRequestAsync(RequestContext context)
    {
        if (HttpMethods.IsConnect(context.Http.Request.Method) && !Upgrade.IsWebSocketOverHttp2(context.Http))
        {
            return ErrorAnswer.WriteAsync(
                context, StatusCodes.Status405MethodNotAllowed, ResponseFlag.DPE, "CONNECT is carried for a service of protocol tcp, and here for WebSocket over HTTP/2 only");
        }

        if (context.Target.Refusal is { } refusal)
        {
            return ErrorAnswer.WriteAsync(context, StatusCodes.Status400BadRequest, ResponseFlag.DPE, refusal);
        }

        if (context.Target.IsRedirect)
        {
            context.Http.Response.Headers.Location = context.Target.Text;
            context.Http.Response.StatusCode = StatusCodes.Status307TemporaryRedirect;
            return Task.CompletedTask;
        }

        if (context.Before is { Rejection: { } reject } before)
        {
            context.Cluster = before.Plan?.Cluster;
            return reject(context);
        }

        if (_engine.Options.TrustedHops > 0 && context.Connection.Peer is null)
        {
            ForwardedHeaders.Believe(context.Http, _engine.Options.TrustedHops);
        }

        return context.Connection.Peer is not null
            ? _inbound.ForwardAsync(context)
            : context.Connection.Listener.Model.Ingress is { } ingress ? _ingress.ForwardAsync(context, ingress)
            : !context.Connection.Listener.Model.Exposed.IsEmpty ? _exposed.ForwardAsync(context)
            : _outbound.ForwardAsync(context);
    }

    public void DisposeContext(RequestContext context, Exception? exception)
    {
        Record(context, exception);
        context.Leave();
    }

    private void Record(RequestContext context, Exception? exception)
    {
        var http = context.Http;
        var flag = exception is not null && context.Flag == ResponseFlag.None ? ResponseFlag.DC : context.Flag;
        _engine.Record(new EndedRequest(context, context.Lane, _engine.Time.GetElapsedTime(context.Started), http.Response.StatusCode, flag)
        {
            BytesReceived = http.Request.ContentLength ?? 0,
            BytesSent = http.Response.ContentLength ?? 0,
            GrpcStatus = ErrorAnswer.IsGrpc(http.Request) ? ErrorAnswer.GrpcStatus(http) : null,
            Cluster = context.Cluster,
            Endpoint = context.Cluster is null || context.Lane == Lane.Reject ? null : context.Attempts.Endpoint,
        });
    }
}
