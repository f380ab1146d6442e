using System.Text;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>OpenTelemetry names to Prometheus names, by OpenTelemetry's "Prometheus and OpenMetrics compatibility" rules.</summary>
internal static class PrometheusName
{
    public static string Of(string name, string unit, MetricKind kind)
    {
        var exposed = Sanitized(name);
        if (kind == MetricKind.Counter && exposed.EndsWith("_total", StringComparison.Ordinal))
        {
            exposed = exposed[..^"_total".Length];
        }

        if (UnitOf(unit, kind) is { Length: > 0 } suffix && !exposed.EndsWith("_" + suffix, StringComparison.Ordinal))
        {
            exposed += "_" + suffix;
        }

        return kind switch
        {
            MetricKind.Counter => exposed + "_total",

            // promtool rejects this suffix outside histograms and summaries.
            MetricKind.Gauge when exposed.EndsWith("_count", StringComparison.Ordinal) => exposed[..^"count".Length] + "current",
            _ => exposed,
        };
    }

    private static string UnitOf(string unit, MetricKind kind) => unit switch
    {
        "" => "",
        _ when unit[0] == '{' => "",
        "1" => kind == MetricKind.Gauge ? "ratio" : "",
        "s" => "seconds",
        "By" => "bytes",
        _ => Sanitized(unit),
    };

    public static string Sanitized(string name)
    {
        var text = new StringBuilder(name.Length);
        foreach (var c in name)
        {
            if (char.IsAsciiLetterOrDigit(c))
            {
                text.Append(c);
            }
            else if (text.Length > 0 && text[^1] != '_')
            {
                text.Append('_');
            }
        }

        return text.Length > 0 && char.IsAsciiDigit(text[0]) ? "_" + text : text.ToString().TrimEnd('_');
    }
}
