using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Sessions of callers that a gateway keeps: <c>konsul_proxy_sessions_total</c>.</summary>
public sealed class SessionMetrics
{
    internal SessionMetrics(MetricRegistry registry)
    {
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
}
