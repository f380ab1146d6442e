using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_bounds_reached_total</c>.</summary>
public sealed class BoundMetrics
{
    internal BoundMetrics(MetricRegistry registry)
    {
        var reached = registry.Counter(
            "konsul.proxy.bounds.reached", "{connection}", "Connections that the proxy closed because of one of its own bounds: connections, memory, handshake, flood.", "bound");
        (Connections, Memory, Handshakes, Floods) = (reached.With("connections"), reached.With("memory"), reached.With("handshake"), reached.With("flood"));
    }

    /// <summary>As many were open as may be.</summary>
    public CounterSeries Connections { get; }

    /// <summary>The process had more memory than it should.</summary>
    public CounterSeries Memory { get; }

    /// <summary>It did not get through its handshake in time.</summary>
    public CounterSeries Handshakes { get; }

    /// <summary>Frames without a use, or requests given up, beyond all measure.</summary>
    public CounterSeries Floods { get; }
}
