using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>An instance's concurrency limit, and the queue before its app.</summary>
public sealed class ConcurrencyMetrics
{
    private readonly GaugeFamily _waiting;
    private readonly CounterFamily _refused;

    internal ConcurrencyMetrics(MetricRegistry registry)
    {
        Limit = registry.Gauge("konsul.proxy.concurrency.limit", "{request}", "Requests that the app may have at once; 0 for any number.")
            .With();
        _waiting = registry.Gauge(
            "konsul.proxy.concurrency.waiting", "{request}", "Requests that wait before the app.", "source_namespace", "source_service");
        _refused = registry.Counter(
            "konsul.proxy.concurrency.refused", "{request}", "Requests refused because they waited too long before the app.",
            "source_namespace", "source_service");
    }

    public Gauge.Child Limit { get; }

    /// <param name="caller">A qualified name.</param>
    public Gauge.Child Waiting(string caller) => _waiting.With(QualifiedName.NamespaceOf(caller), QualifiedName.NameOf(caller));

    /// <inheritdoc cref="Waiting"/>
    public Counter.Child Refused(string caller) => _refused.With(QualifiedName.NamespaceOf(caller), QualifiedName.NameOf(caller));
}
