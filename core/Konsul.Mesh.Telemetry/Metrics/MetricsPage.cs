using System.Text;
using Microsoft.Net.Http.Headers;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>
/// The response to one scrape: prometheus-net's output, without the families that have no series and with OpenMetrics' UNIT lines.
/// </summary>
public sealed class MetricsPage
{
    private readonly string _text;

    private MetricsPage(string text) => _text = text;

    /// <summary>The whole page in memory, for a caller in the process. A server uses <see cref="WriteAsync"/>.</summary>
    public static async Task<MetricsPage> ScrapeAsync(MetricRegistry registry, ExpositionFormat format = ExpositionFormat.PrometheusText)
    {
        using var text = new MemoryStream();
        await WriteAsync(registry, format, text, CancellationToken.None);
        return new MetricsPage(Encoding.UTF8.GetString(text.GetBuffer(), 0, (int)text.Length));
    }

    /// <summary>Writes the page in small pieces, so that its size does not decide the memory that a scrape takes.</summary>
    public static async Task WriteAsync(MetricRegistry registry, ExpositionFormat format, Stream output, CancellationToken cancel)
    {
        await using var filter = new ExpositionFilter(output, format == ExpositionFormat.OpenMetricsText) { Cancellation = cancel };
        await registry.ExportAsync(filter, format);
    }

    public static string ContentTypeOf(ExpositionFormat format) => format == ExpositionFormat.OpenMetricsText
        ? PrometheusConstants.OpenMetricsContentTypeWithVersionAndEncoding
        : PrometheusConstants.TextContentTypeWithVersionAndEncoding;

    /// <summary>OpenMetrics if the Accept header prefers it at least as much as plain text; an invalid header gets text.</summary>
    public static ExpositionFormat Negotiate(string? accept)
    {
        if (string.IsNullOrEmpty(accept) || accept.Length > 2048 || !MediaTypeHeaderValue.TryParseList([accept], out var types))
        {
            return ExpositionFormat.PrometheusText;
        }

        var openMetrics = Quality(types.Where(IsKnownVersion), PrometheusConstants.OpenMetricsContentType);
        return openMetrics > 0 && openMetrics >= Quality(types, PrometheusConstants.TextContentType)
            ? ExpositionFormat.OpenMetricsText
            : ExpositionFormat.PrometheusText;
    }

    public override string ToString() => _text;

    private static double Quality(IEnumerable<MediaTypeHeaderValue> types, string name) =>
        types.Where(type => type.MediaType.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(type => type.Quality ?? 1).Append(0).Max();

    private static bool IsKnownVersion(MediaTypeHeaderValue type) =>
        NameValueHeaderValue.Find(type.Parameters, "version") is not { } version || version.Value.AsSpan().Trim('"') is "1.0.0" or "0.0.1";
}
