using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Storage;

/// <summary>Gathers the condition of this server's disks and logs, for the checks and the metrics.</summary>
internal sealed class StorageModule
{
    /// <summary>The size of a segment of the Raft log, which is allocated whole.</summary>
    private const long SegmentBytes = 64L << 20;

    private readonly ServerContext _server;
    private readonly SlowSyncs _slowSyncs;
    private readonly AuditWriter? _audit;
    private readonly DiskMonitor _disks;

    /// <param name="audit">Null without an audit log.</param>
    public StorageModule(ServerContext server, SlowSyncs slowSyncs, AuditWriter? audit)
    {
        (_server, _slowSyncs, _audit) = (server, slowSyncs, audit);
        _disks = new DiskMonitor([.. Locations()]);
        server.Own(new StorageMetrics(server.Parts.Metrics)).Watch(Read);
    }

    public void Start()
    {
        var log = _server.Logger<DiskMonitor>();
        _server.Own(new PeriodicTask("Cannot measure the disks", _disks.MeasureAsync, DiskMonitor.Interval, _server.Time, log)).Start();
    }

    public StorageStatus Read() => new()
    {
        Fault = _server.State.Log.Status.Fault switch
        {
            LogFault.DiskFull => StorageFault.DiskFull,
            LogFault.DiskStalled => StorageFault.DiskStalled,
            LogFault.ApplyStalled => StorageFault.ApplyStalled,
            LogFault.QuotaExceeded => StorageFault.QuotaExceeded,
            _ => StorageFault.Unspecified,
        },
        UsesReserve = _server.State.Log.Status.Room != DiskRoom.AllWrites,
        Stale = _server.Staleness.IsStale,
        AuditError = DisplayText.Of(_audit?.Problem ?? "", 300),
        SlowSyncMs = (long)_slowSyncs.Duration.TotalMilliseconds,
        Disks = { _disks.Disks },
    };

    private IEnumerable<DiskMonitor.Location> Locations()
    {
        var settings = _server.Settings;
        var segment = settings.Etcd is null ? SegmentBytes : 0;
        yield return new(DiskPurpose.Data, settings.DataDirectory, () => segment + SnapshotBytes());

        if (settings.Audit.File is { } file)
            yield return new(DiskPurpose.Audit, Path.GetDirectoryName(Path.GetFullPath(file))!, () => 0);
        if (settings.Backup.Directory is { } backups)
            yield return new(DiskPurpose.Backup, backups, SnapshotBytes);

        long SnapshotBytes() => _server.State.Log.Status.SnapshotBytes;
    }
}
