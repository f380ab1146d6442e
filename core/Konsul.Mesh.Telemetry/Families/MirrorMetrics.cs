using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_mirrored_total</c>, and the copies that were dropped or failed.</summary>
public sealed class MirrorMetrics
{
    private readonly CounterFamily _sent;
    private readonly CounterFamily _dropped;
    private readonly CounterFamily _failed;

    internal MirrorMetrics(MetricRegistry registry)
    {
        _sent = registry.Counter("konsul.proxy.mirrored", "{request}", "Mirrored requests that an app of the cluster answered.", "cluster");
        _dropped = registry.Counter(
            "konsul.proxy.mirrored.dropped", "{request}", "Requests not mirrored because a mirror limit was reached.", "cluster");
        _failed = registry.Counter("konsul.proxy.mirrored.failed", "{request}", "Mirrored requests that no app answered.", "cluster");
    }

    public Counter.Child Sent(string cluster) => _sent.With(cluster);

    public Counter.Child Dropped(string cluster) => _dropped.With(cluster);

    public Counter.Child Failed(string cluster) => _failed.With(cluster);

    /// <summary>Call when the cluster leaves the configuration.</summary>
    public void Remove(string cluster)
    {
        _sent.Remove(cluster);
        _dropped.Remove(cluster);
        _failed.Remove(cluster);
    }
}
