using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Tests;

/// <summary>A scrape as text. Scraping into memory completes synchronously.</summary>
internal static class Page
{
    public static string Of(MetricRegistry registry, ExpositionFormat format = ExpositionFormat.PrometheusText) =>
        MetricsPage.ScrapeAsync(registry, format).GetAwaiter().GetResult().ToString();
}
