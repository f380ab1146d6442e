using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Forwards requests for the paths that are exposed without mTLS, such as health probes and metrics.</summary>
/// <param name="app">A dedicated pool, because exposed paths may use different ports from mesh traffic.</param>
internal sealed class ExposedPathForwarder(IHttpForwarder forwarder, AppPool app, ForwarderConfigs config)
{
    public async Task ForwardAsync(RequestContext context)
    {
        var path = context.Target.Path;
        if (context.Connection.Listener.Model.Exposed.FirstOrDefault(e => e.Path == path).App is not { } open)
        {
            await context.ReplyAsync(new(StatusCodes.Status404NotFound, ResponseFlag.NR, "path is not exposed"));
            return;
        }

        // A tunnel would expose more than the path.
        context.Http.Request.Headers.Remove("Upgrade");
        context.Lane = Lane.Pipeline;
        var isHttp2 = open.Protocol == ServiceProtocol.Http2;
        var error = await forwarder.SendAsync(
            context.Http, RequestTarget.AppPrefix, isHttp2 ? app.Http2(open) : app.Http11(open), isHttp2 ? config.Http2 : config.Http11,
            context);
        if (error != ForwarderError.None)
        {
            await UpstreamErrorReply.WriteAsync(context, AttemptFailure.Attribute(context, error), "the app");
        }
    }
}
