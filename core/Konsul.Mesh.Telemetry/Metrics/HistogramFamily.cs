using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

public sealed class HistogramFamily : SeriesFamily<Histogram.Child>
{
    internal HistogramFamily(MetricRegistry registry, MetricDescriptor descriptor, double[] buckets)
        : base(registry, descriptor, registry.Factory.CreateHistogram(
            descriptor.ExposedName, descriptor.ExposedHelp, descriptor.LabelNames,
            new() { SuppressInitialValue = true, Buckets = buckets }))
    {
    }

    private protected override (double Sum, long Count) ValueOf(Histogram.Child child) => (child.Sum, child.Count);
}
