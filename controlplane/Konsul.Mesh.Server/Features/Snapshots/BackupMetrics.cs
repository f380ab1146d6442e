using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Exports nothing until a schedule has set <see cref="LastSuccess"/>.</summary>
internal sealed class BackupMetrics : IDisposable
{
    private readonly IDisposable _observed;
    private long _lastSuccess = -1;

    public BackupMetrics(MetricRegistry registry) => _observed = registry.ObservableGauge(
        "konsul.backup.last_success.timestamp", "s", "Unix time of the newest snapshot in --backup-dir; 0 before the first.", [], sink =>
        {
            if (LastSuccess >= 0)
                sink.Observe(LastSuccess);
        });

    public long LastSuccess
    {
        get => Volatile.Read(ref _lastSuccess);
        set => Volatile.Write(ref _lastSuccess, value);
    }

    public void Dispose() => _observed.Dispose();
}
