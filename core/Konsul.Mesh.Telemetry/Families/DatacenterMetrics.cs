using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Federation with other datacenters: <c>konsul_datacenter_up</c>.</summary>
public sealed class DatacenterMetrics
{
    private readonly MetricRegistry _registry;

    internal DatacenterMetrics(MetricRegistry registry) => _registry = registry;

    /// <param name="read">Observes 1 or 0 for each remote datacenter.</param>
    public IDisposable ObserveUp(Action<ObservationSink> read) =>
        _registry.ObservableGauge("konsul.datacenter.up", "", "1 if a server of the remote datacenter is reachable.", ["datacenter"], read);
}
