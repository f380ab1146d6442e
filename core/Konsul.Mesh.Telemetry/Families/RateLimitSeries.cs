using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>The instruments of one limit, resolved.</summary>
public sealed record RateLimitSeries(
    Counter.Child Allowed,
    Counter.Child Limited,
    Counter.Child Delayed,
    Counter.Child Over,
    Counter.Child WithoutStore,
    Histogram.Child Leased,
    Histogram.Child Duration)
{
    internal SeriesLease? Lease { get; init; }
}
