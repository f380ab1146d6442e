using System.Diagnostics;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace App;

/// <summary>Records with OpenTelemetry, and shows what was recorded.</summary>
public static class Telemetry
{
    private static readonly List<Activity> Spans = [];
    private static readonly List<MetricSnapshot> Metrics = [];

    public static void AddTo(IServiceCollection services) => services.AddOpenTelemetry()
        .WithTracing(tracing => tracing.AddAspNetCoreInstrumentation().AddHttpClientInstrumentation().AddInMemoryExporter(Spans))
        .WithMetrics(metrics => metrics.AddAspNetCoreInstrumentation().AddInMemoryExporter(Metrics));

    public static void Map(WebApplication app)
    {
        // Newer versions of OpenTelemetry also record the app's hub, in spans that have no path.
        app.MapGet("/spans", () =>
            from span in Spans.ToArray()
            where span?.Source.Name != "Microsoft.AspNetCore.SignalR.Server"
            select $"{span?.TraceId} {span?.Kind} {PathOf(span)}");
        app.MapGet("/measured-ports", (MeterProvider provider) =>
        {
            provider.ForceFlush();
            var points = Metrics.Where(metric => metric.Name == "kestrel.active_connections").SelectMany(metric => metric.MetricPoints);
            return points.Select(PortOf).Distinct();
        });
    }

    private static object? PathOf(Activity? span) =>
        span?.GetTagItem("url.full") is string url ? new Uri(url).AbsolutePath : span?.GetTagItem("url.path");

    private static string PortOf(MetricPoint point)
    {
        foreach (var tag in point.Tags)
        {
            if (tag.Key == "server.port")
            {
                return $"{tag.Value}";
            }
        }

        return "";
    }
}
