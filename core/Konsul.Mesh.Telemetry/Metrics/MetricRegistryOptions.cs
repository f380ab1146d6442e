using System.Diagnostics.Metrics;

namespace Konsul.Mesh.Telemetry.Metrics;

public sealed record MetricRegistryOptions
{
    /// <summary>The series cap of each family; further label sets are counted in <c>konsul_metrics_series_dropped_total</c>.</summary>
    public int MaxSeries { get; init; } = 2_000;

    /// <summary>Counter and histogram series that are unchanged for this long are not exported until they change again.</summary>
    public TimeSpan IdleAfter { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Also gets the counters and gauges, as observable instruments. Null for none.</summary>
    public Meter? Meter { get; init; }

    /// <summary>Shown as the label of <c>konsul_build_info</c>.</summary>
    public string Version { get; init; } = typeof(MetricRegistryOptions).Assembly.GetName().Version?.ToString(3) ?? "0.0.0";
}
