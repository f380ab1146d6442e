using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Storage;

/// <summary>Exports a server's <see cref="StorageStatus"/> until disposed.</summary>
internal sealed class StorageMetrics : IDisposable
{
    private readonly IDisposable[] _observed;
    private Func<StorageStatus> _read = () => new();

    public StorageMetrics(MetricRegistry registry)
    {
        _observed =
        [
            registry.ObservableGauge(
                "konsul.server.stalled", "", "1 while this server's disk or state machine hangs, or its state is out of date.",
                () => IsStalled(_read()) ? 1 : 0),
            registry.ObservableGauge(
                "konsul.server.audit.failing", "", "1 while the audit log cannot be written.", () => _read().AuditError.Length > 0 ? 1 : 0),
            registry.ObservableGauge(
                "konsul.server.disk.available", "By", "Free space on the `data`, `audit` and `backup` disks.",
                ["disk"], sink => ObserveDisks(sink, disk => disk.AvailableBytes)),
            registry.ObservableGauge(
                "konsul.server.disk.low", "", "1 if a disk is nearly full.",
                ["disk"], sink => ObserveDisks(sink, disk => disk.Low ? 1 : 0)),
        ];
    }

    public void Watch(Func<StorageStatus> read) => _read = read;

    public void Dispose() => Array.ForEach(_observed, gauge => gauge.Dispose());

    private static bool IsStalled(StorageStatus status) =>
        status.Stale || status.Fault is StorageFault.DiskStalled or StorageFault.ApplyStalled;

    private void ObserveDisks(ObservationSink sink, Func<DiskStatus, double> value)
    {
        foreach (var disk in _read().Disks)
            sink.Observe(value(disk), disk.Purpose);
    }
}
