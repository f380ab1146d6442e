using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

public sealed class GaugeFamily : SeriesFamily<Gauge.Child>
{
    internal GaugeFamily(MetricRegistry registry, MetricDescriptor descriptor)
        : base(registry, descriptor, registry.Factory.CreateGauge(
            descriptor.ExposedName, descriptor.ExposedHelp, descriptor.LabelNames, new() { SuppressInitialValue = true }))
    {
    }

    private protected override (double Sum, long Count) ValueOf(Gauge.Child child) => (child.Value, 1);
}
