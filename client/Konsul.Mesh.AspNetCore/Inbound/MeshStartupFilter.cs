using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>Runs just before Kestrel starts. It drops the host's default URLs, and adds the caller to the spans of requests.</summary>
internal sealed class MeshStartupFilter(ILogger<MeshStartupFilter> log) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        // Base images and launch profiles set these for every app, so they are no request for a port outside the mesh.
        if (app.ServerFeatures.Get<IServerAddressesFeature>() is { Addresses: { Count: > 0, IsReadOnly: false } urls })
        {
            log.LogInformation(
                "Not listening on {Urls}, because calls arrive through the mesh. Kestrel:Endpoints opens a port outside it.",
                string.Join(", ", urls));
            urls.Clear();
        }

        app.Use(rest => context =>
        {
            TagSpan(context);
            return rest(context);
        });
        next(app);
    };

    private static void TagSpan(HttpContext context)
    {
        if (Activity.Current is { Recorded: true } span && PeerConnection.CallerOf(context) is { } caller)
        {
            span.SetTag("konsul.caller", caller.Name);
        }
    }
}
