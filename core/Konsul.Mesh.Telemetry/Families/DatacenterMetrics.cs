using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Federation with other datacenters.</summary>
public sealed class DatacenterMetrics
{
    private readonly MetricRegistry _registry;

    internal DatacenterMetrics(MetricRegistry registry) => _registry = registry;

    /// <param name="read">Observes 1 or 0 for each remote datacenter.</param>
    public IDisposable ObserveUp(Action<ObservationSink> read) =>
        _registry.ObservableGauge("konsul.datacenter.up", "", "1 if a server of the remote datacenter is reachable.", ["datacenter"], read);

    public IDisposable ObserveLagLimit(Action<ObservationSink> read) => _registry.ObservableGauge(
        "konsul.cluster.replication.lag_limit", "s", "The lag that a secondary datacenter is configured to tolerate.", ["dc"], read);
}
