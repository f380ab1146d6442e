using System.Collections.Immutable;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>The current value of one series.</summary>
/// <param name="Name">Dotted.</param>
/// <param name="Value">The value of a counter or gauge, or a histogram's sum.</param>
/// <param name="Count">A histogram's number of observations; otherwise 1.</param>
public sealed record MetricReading(
    string Name, MetricKind Kind, ImmutableArray<KeyValuePair<string, string>> Labels, double Value, long Count);
