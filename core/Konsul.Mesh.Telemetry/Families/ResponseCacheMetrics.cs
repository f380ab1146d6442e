using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_response_cache_requests_total</c> and <c>konsul_proxy_response_cache_size_bytes</c>.</summary>
public sealed class ResponseCacheMetrics
{
    private readonly MetricRegistry _registry;

    internal ResponseCacheMetrics(MetricRegistry registry)
    {
        _registry = registry;
        var requests = registry.Counter(
            "konsul.proxy.response_cache.requests", "{request}", "Lookups in an ingress gateway's response cache: hit, miss.", "result");
        (Hits, Misses) = (requests.With("hit"), requests.With("miss"));
    }

    public Counter.Child Hits { get; }

    public Counter.Child Misses { get; }

    public IDisposable ObserveSize(Func<long> bytes) => _registry.ObservableGauge(
        "konsul.proxy.response_cache.size", "By", "Estimated size of an ingress gateway's response cache.", [],
        sink => sink.Observe(bytes()));
}
