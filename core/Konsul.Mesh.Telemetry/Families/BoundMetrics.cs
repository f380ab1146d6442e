using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_bounds_reached_total</c>.</summary>
public sealed class BoundMetrics
{
    internal BoundMetrics(MetricRegistry registry)
    {
        var reached = registry.Counter(
            "konsul.proxy.bounds.reached", "{connection}",
            "Connections closed by overload protection, by limit: connections, memory, handshake, flood.", "bound");
        (Connections, Memory) = (reached.With("connections"), reached.With("memory"));
        (Handshakes, Floods) = (reached.With("handshake"), reached.With("flood"));
    }

    /// <summary>The connection limit was reached.</summary>
    public Counter.Child Connections { get; }

    /// <summary>The memory limit was reached.</summary>
    public Counter.Child Memory { get; }

    /// <summary>The handshake timed out.</summary>
    public Counter.Child Handshakes { get; }

    /// <summary>Too many empty frames or canceled requests.</summary>
    public Counter.Child Floods { get; }
}
