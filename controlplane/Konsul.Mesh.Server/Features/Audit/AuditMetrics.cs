using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Audit;

internal sealed class AuditMetrics(MetricRegistry metrics)
{
    public CounterFamily Records { get; } = metrics.Counter(
        "konsul.audit.records", "{record}", "Audit records that were `written` or `dropped`; only with `--audit-file`.", "result");
}
