using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_mirrored_total</c> and <c>konsul_proxy_mirrored_dropped_total</c>.</summary>
public sealed class MirrorMetrics
{
    private readonly CounterFamily _sent;
    private readonly CounterFamily _dropped;

    internal MirrorMetrics(MetricRegistry registry)
    {
        _sent = registry.Counter("konsul.proxy.mirrored", "{request}", "Requests mirrored to a cluster.", "cluster");
        _dropped = registry.Counter(
            "konsul.proxy.mirrored.dropped", "{request}", "Requests not mirrored because a mirror limit was reached.", "cluster");
    }

    public Counter.Child Sent(string cluster) => _sent.With(cluster);

    public Counter.Child Dropped(string cluster) => _dropped.With(cluster);

    /// <summary>Call when the cluster leaves the configuration.</summary>
    public void Remove(string cluster)
    {
        _sent.Remove(cluster);
        _dropped.Remove(cluster);
    }
}
