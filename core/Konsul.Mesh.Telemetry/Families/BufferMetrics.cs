using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>A proxy's memory gauge, and what it has done about it.</summary>
public sealed class BufferMetrics
{
    internal BufferMetrics(MetricRegistry registry)
    {
        Budget = registry.Gauge("konsul.proxy.buffer.budget", "By", "Memory use from which calls are refused; 0 without a limit.").With();
        Used = registry.Gauge("konsul.proxy.buffer.used", "By", "Memory use that the kernel cannot reclaim; 0 without a limit.").With();
        Resets = registry.Counter("konsul.proxy.buffer.resets", "{stream}", "Stalled streams and connections reset to free memory.").With();
    }

    public Gauge.Child Budget { get; }

    public Gauge.Child Used { get; }

    public Counter.Child Resets { get; }
}
