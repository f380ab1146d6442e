using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Sessions of callers that a gateway keeps: <c>konsul_proxy_sessions_total</c>.</summary>
public sealed class SessionMetrics
{
    private readonly MetricRegistry _registry;

    internal SessionMetrics(MetricRegistry registry)
    {
        _registry = registry;
        var requests = registry.Counter(
            "konsul.proxy.sessions", "{request}",
            "Gateway session events: begun, continued, ended, unknown (expired or invalid), unreachable (no Redis).", "result");
        (Begun, Continued, Ended) = (requests.With("begun"), requests.With("continued"), requests.With("ended"));
        (Unknown, Unreachable) = (requests.With("unknown"), requests.With("unreachable"));
    }

    public Counter.Child Begun { get; }

    public Counter.Child Continued { get; }

    public Counter.Child Ended { get; }

    public Counter.Child Unknown { get; }

    public Counter.Child Unreachable { get; }

    /// <summary>Nothing is exposed while the count is unknown.</summary>
    public IDisposable ObserveActive(Func<long?> count) => _registry.ObservableGauge(
        "konsul.proxy.sessions.active", "{session}", "Gateway sessions in Redis. Gateways that share it report the same count.", [], sink =>
        {
            if (count() is { } sessions)
            {
                sink.Observe(sessions);
            }
        });
}
