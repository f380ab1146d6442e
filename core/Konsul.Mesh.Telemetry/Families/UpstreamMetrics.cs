using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>A caller's view of its clusters: <c>konsul_proxy_upstream_*</c>.</summary>
public sealed class UpstreamMetrics
{
    private readonly MetricRegistry _registry;
    private readonly GaugeFamily _active;
    private readonly GaugeFamily _pending;
    private readonly GaugeFamily _healthy;
    private readonly GaugeFamily _total;
    private readonly GaugeFamily _ejected;
    private readonly GaugeFamily _redirected;
    private readonly CounterFamily _ejections;
    private readonly CounterFamily _overflows;
    private readonly CounterFamily _connectFailures;
    private readonly HistogramFamily _connectDuration;

    internal UpstreamMetrics(MetricRegistry registry)
    {
        _registry = registry;
        _active = registry.Gauge(
            "konsul.proxy.upstream.active", "{request}", "Active requests and TCP connections to a cluster.", "cluster");
        _pending = registry.Gauge(
            "konsul.proxy.upstream.pending", "{request}", "Requests waiting for a connection to a cluster.", "cluster");
        _healthy = registry.Gauge(
            "konsul.proxy.upstream.healthy", "{instance}", "Endpoints of a cluster that can receive traffic.", "cluster");
        _total = registry.Gauge("konsul.proxy.upstream.instances", "{instance}", "Endpoints of a cluster, healthy or not.", "cluster");
        _ejected = registry.Gauge(
            "konsul.proxy.upstream.ejected", "{instance}", "Endpoints currently ejected by outlier detection or active health checks.",
            "cluster");
        _redirected = registry.Gauge(
            "konsul.proxy.upstream.redirected", "{cluster}", "1 if a cluster needs no endpoints, because its routes all lead elsewhere.",
            "cluster");
        _ejections = registry.Counter("konsul.proxy.upstream.ejections", "{ejection}", "Ejections by outlier detection.", "cluster");
        _overflows = registry.Counter(
            "konsul.proxy.upstream.overflows", "{request}", "Requests and connections rejected by a cluster's circuit breaker.", "cluster");
        _connectFailures = registry.Counter(
            "konsul.proxy.upstream.connect.failures", "{failure}", "Failed connection attempts, including TLS handshake failures.",
            "cluster");
        _connectDuration = registry.Histogram(
            "konsul.proxy.upstream.connect.duration", "s", "Time to connect to an endpoint, including the TLS handshake.",
            Buckets.ShortDurations, "cluster");
    }

    public UpstreamSeries For(string cluster)
    {
        var lease = new SeriesLease();
        return new(
            _active.With(cluster), _pending.With(cluster), _healthy.With(cluster), _total.With(cluster), _ejected.With(cluster),
            _ejections.Lease(lease, cluster), _overflows.Lease(lease, cluster), _connectFailures.Lease(lease, cluster),
            _connectDuration.Lease(lease, cluster))
        { Lease = lease, Redirected = _redirected.With(cluster) };
    }

    /// <param name="read">The service is qualified.</param>
    public IDisposable ObserveAvoided(Func<IEnumerable<(string Service, string Endpoint, string Reason)>> read) =>
        _registry.ObservableGauge(
            "konsul.proxy.upstream.avoided", "{instance}", "1 for each endpoint that this caller avoids, although it passes its checks.",
            ["destination_namespace", "destination_service", "destination_instance", "reason"],
            sink =>
            {
                foreach (var (service, endpoint, reason) in read())
                    sink.Observe(1, QualifiedName.NamespaceOf(service), QualifiedName.NameOf(service), endpoint, reason);
            });

    /// <summary>Call when the cluster leaves the configuration.</summary>
    public void Remove(string cluster)
    {
        foreach (var family in (ReadOnlySpan<GaugeFamily>)[_active, _pending, _healthy, _total, _ejected, _redirected])
        {
            family.Remove(cluster);
        }

        _ejections.Remove(cluster);
        _overflows.Remove(cluster);
        _connectFailures.Remove(cluster);
        _connectDuration.Remove(cluster);
    }
}
