using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>Serves <c>/metrics</c>, on the admin endpoint or on a server's API port.</summary>
public sealed class MetricsHandler(MetricRegistry registry)
{
    public async Task HandleAsync(HttpContext context)
    {
        var format = MetricsPage.Negotiate(context.Request.Headers.Accept.ToString());
        var page = await MetricsPage.ScrapeAsync(registry, format);
        context.Response.ContentType = page.ContentType;
        context.Response.ContentLength = page.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            // Until the response has started, BodyWriter rents from the transport's pool, which may return empty blocks.
            await context.Response.StartAsync(context.RequestAborted);
            await page.WriteToAsync(context.Response.BodyWriter, context.RequestAborted);
        }
    }
}
