using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Forwards requests for the paths that are exposed without mTLS, such as health probes and metrics.</summary>
/// <param name="app">A dedicated pool, because exposed paths may use different ports from mesh traffic.</param>
internal sealed class ExposedPathForwarder(AppPool app)
{
    public async PooledTask<LocalReply?> ForwardAsync(RequestContext context)
    {
        var path = context.Target.Path;
        var exposed = context.Connection.Listener.Model.Exposed;
        if (exposed.FirstOrDefault(e => e.Path == path || RequestPath.IsSpellingOf(e.Path, path)).App is not { } open)
        {
            return new LocalReply(StatusCodes.Status404NotFound, ResponseFlag.NR, "path is not exposed");
        }

        // A tunnel would expose more than the path.
        context.Http.Request.Headers.Remove("Upgrade");
        var result = await context.SendAsync(open.Protocol == ServiceProtocol.Http2 ? app.Http2(open) : app.Http11(open), timeouts: null);
        return result.Finish(context, "the app", timeouts: null);
    }
}
