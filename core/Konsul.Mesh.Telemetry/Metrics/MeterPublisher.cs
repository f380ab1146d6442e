using System.Diagnostics.Metrics;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>
/// Offers a registry's counters and gauges as observable instruments of a <see cref="Meter"/>, for a host that exports metrics itself. They
/// are read only when a listener asks, so requests pay nothing. Histograms are left out, because .NET has no observable one.
/// </summary>
internal static class MeterPublisher
{
    /// <summary>The host has its own metrics of the process.</summary>
    private const string OwnPrefix = "konsul.";

    public static void Publish(MetricFamily family, Meter meter, Func<MetricFamily, IEnumerable<MetricReading>> read)
    {
        var (name, unit, help, kind, _) = family.Descriptor;
        if (!name.StartsWith(OwnPrefix, StringComparison.Ordinal))
        {
            return;
        }

        if (kind == MetricKind.Counter)
        {
            meter.CreateObservableCounter(name, Observe, unit, help);
        }
        else if (kind == MetricKind.Gauge)
        {
            meter.CreateObservableGauge(name, Observe, unit, help);
        }

        IEnumerable<Measurement<double>> Observe() => read(family).Select(ToMeasurement);
    }

    private static Measurement<double> ToMeasurement(MetricReading reading) =>
        new(reading.Value, reading.Labels.Select(label => KeyValuePair.Create(label.Key, (object?)label.Value)));
}
