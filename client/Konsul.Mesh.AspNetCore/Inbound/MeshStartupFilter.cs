using System.Diagnostics;
using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>Runs just before Kestrel starts. It drops the host's default URLs, and adds the caller to the spans of requests.</summary>
internal sealed class MeshStartupFilter(MeshSwitch mesh, ILogger<MeshStartupFilter> log) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => !mesh.IsOn ? next : app =>
    {
        // Base images and launch profiles set these for every app, so they are no request for a port outside the mesh.
        if (app.ServerFeatures.Get<IServerAddressesFeature>() is { Addresses: { Count: > 0, IsReadOnly: false } urls })
        {
            log.LogInformation(
                "Ignoring the default URLs {Urls}, because calls arrive through the mesh. The ports of Kestrel:Endpoints still open.",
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
