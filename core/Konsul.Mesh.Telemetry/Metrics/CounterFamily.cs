using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

public sealed class CounterFamily : SeriesFamily<Counter.Child>
{
    internal CounterFamily(MetricRegistry registry, MetricDescriptor descriptor)
        : base(registry, descriptor, registry.Factory.CreateCounter(
            descriptor.ExposedName, descriptor.ExposedHelp, descriptor.LabelNames, new() { SuppressInitialValue = true }))
    {
    }

    private protected override (double Sum, long Count) ValueOf(Counter.Child child) => (child.Value, 1);
}
