using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State.Usage;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>Exports the state's size and quota until disposed.</summary>
internal sealed class QuotaMetrics : IDisposable
{
    private readonly IDisposable[] _observed;
    private Func<StateUsage> _usage = () => StateUsage.Empty;
    private Func<long> _quota = () => 0;

    public QuotaMetrics(MetricRegistry registry)
    {
        _observed =
        [
            registry.ObservableGauge(
                "konsul.server.state.size", "By", "The state's size by kind of record. All kinds but `history` count towards the quota.",
                ["kind"], Observe),
            registry.ObservableGauge("konsul.server.state.quota", "By", "The size beyond which writes are refused.", () => _quota()),
        ];
    }

    public void Watch(ReplicatedState state, StateQuota quota) => (_usage, _quota) = (() => state.View.Usage, () => quota.Smallest().Bytes);

    public void Dispose() => Array.ForEach(_observed, gauge => gauge.Dispose());

    private void Observe(ObservationSink sink)
    {
        var usage = _usage();
        foreach (var kind in Enum.GetValues<RecordKind>())
            sink.Observe(usage.Of(kind), kind.ToString().ToLowerInvariant());
    }
}
