using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>The instruments of one cluster, resolved.</summary>
public sealed record UpstreamSeries(
    Gauge.Child Active,
    Gauge.Child Pending,
    Gauge.Child Healthy,
    Gauge.Child Total,
    Gauge.Child Ejected,
    Counter.Child Ejections,
    Counter.Child Overflows,
    Counter.Child ConnectFailures,
    Histogram.Child ConnectDuration)
{
    public required Gauge.Child Redirected { get; init; }

    internal SeriesLease? Lease { get; init; }
}
