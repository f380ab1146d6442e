using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_trace_spans_total</c>.</summary>
public sealed class TraceMetrics
{
    internal TraceMetrics(MetricRegistry registry)
    {
        var spans = registry.Counter(
            "konsul.proxy.trace.spans", "{span}", "Sampled spans: exported, failed to export, or dropped from a full queue.", "result");
        (Exported, Failed, Dropped) = (spans.With("exported"), spans.With("failed"), spans.With("dropped"));
    }

    public Counter.Child Exported { get; }

    public Counter.Child Failed { get; }

    public Counter.Child Dropped { get; }
}
