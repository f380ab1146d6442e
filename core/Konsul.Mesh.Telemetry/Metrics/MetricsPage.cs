using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.Net.Http.Headers;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>
/// The response to one scrape: prometheus-net's output, without the families that have no series and with OpenMetrics' UNIT lines.
/// </summary>
public sealed class MetricsPage
{
    private const int FlushBytes = 32 * 1024;

    private static readonly string[] Units = ["seconds", "bytes", "ratio"];

    private readonly List<ReadOnlyMemory<byte>> _parts = [];

    private MetricsPage(ReadOnlyMemory<byte> text, bool isOpenMetrics)
    {
        ContentType = isOpenMetrics
            ? PrometheusConstants.OpenMetricsContentTypeWithVersionAndEncoding
            : PrometheusConstants.TextContentTypeWithVersionAndEncoding;
        while (text.Span.StartsWith("# HELP "u8))
        {
            var help = text.Span.IndexOf((byte)'\n') + 1;
            var header = help + text.Span[help..].IndexOf((byte)'\n') + 1;
            var end = text.Span[(header - 1)..].IndexOf("\n#"u8) is >= 0 and var next ? header + next : text.Length;
            if (end > header)
            {
                _parts.Add(text[..header]);
                if (isOpenMetrics)
                {
                    AddUnit(Encoding.UTF8.GetString(text.Span[help..header]).Split(' ')[2]);
                }

                _parts.Add(text[header..end]);
            }

            text = text[end..];
        }

        _parts.Add(text);
    }

    public string ContentType { get; }

    public int Length => _parts.Sum(part => part.Length);

    public static async Task<MetricsPage> ScrapeAsync(MetricRegistry registry, ExpositionFormat format = ExpositionFormat.PrometheusText)
    {
        using var text = new MemoryStream();
        await registry.ExportAsync(text, format);
        return new MetricsPage(text.GetBuffer().AsMemory(0, (int)text.Length), format == ExpositionFormat.OpenMetricsText);
    }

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

    /// <summary>Flushes as it goes, so that a large page does not grow the server's buffer pool.</summary>
    public async Task WriteToAsync(PipeWriter output, CancellationToken cancel)
    {
        foreach (var part in _parts)
        {
            for (var at = 0; at < part.Length; at += FlushBytes)
            {
                output.Write(part.Span.Slice(at, Math.Min(FlushBytes, part.Length - at)));
                if (output.UnflushedBytes >= FlushBytes)
                {
                    await output.FlushAsync(cancel);
                }
            }
        }

        await output.FlushAsync(cancel);
    }

    public override string ToString() => string.Concat(_parts.Select(part => Encoding.UTF8.GetString(part.Span)));

    private static double Quality(IEnumerable<MediaTypeHeaderValue> types, string name) =>
        types.Where(type => type.MediaType.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(type => type.Quality ?? 1).Append(0).Max();

    private static bool IsKnownVersion(MediaTypeHeaderValue type) =>
        NameValueHeaderValue.Find(type.Parameters, "version") is not { } version || version.Value.AsSpan().Trim('"') is "1.0.0" or "0.0.1";

    private void AddUnit(string family)
    {
        if (Array.Find(Units, unit => family.EndsWith("_" + unit, StringComparison.Ordinal)) is { } found)
        {
            _parts.Add(Encoding.UTF8.GetBytes($"# UNIT {family} {found}\n"));
        }
    }
}
