using System.Globalization;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of one server's disks and logs.</summary>
internal sealed class StorageFindings(StorageStatus storage)
{
    private const double MiB = 1 << 20;

    /// <summary>A disk with less is full for every purpose, although a log segment that was allocated earlier may have room.</summary>
    private const long FullBelowBytes = 1 << 20;

    private const string FreeSpace = "Free space on that volume or enlarge it; no restart is needed. Do not delete the server's data.";

    /// <summary>Whether these findings say why the server is unhealthy.</summary>
    public static bool Explains(ServerReport server) =>
        server.Status?.Storage is { } storage && (storage.Stale || storage.Fault != StorageFault.Unspecified);

    public IEnumerable<Finding> All()
    {
        if (LogProblem() is { } problem)
            yield return problem;

        if (storage.AuditError.Length > 0)
        {
            yield return Finding.Error(
                $"The audit log{On(DiskPurpose.Audit)} cannot be written: {storage.AuditError.TrimEnd('.')}. "
                + "Requests for secrets and ACLs are refused.",
                "Free space on that volume, or make the file writable; no restart is needed.");
        }

        foreach (var disk in storage.Disks.Where(disk => disk.Low && !IsAlreadyNamed(disk)))
            yield return Shortage(disk);
    }

    private static Finding Shortage(DiskStatus disk)
    {
        var name = $"The {disk.Purpose} disk at {disk.Path}";
        if (disk.AvailableBytes < FullBelowBytes)
            return Finding.Error($"{name} is full.", FreeSpace);

        var room = string.Create(CultureInfo.InvariantCulture, $"{disk.AvailableBytes / MiB:0} of {disk.TotalBytes / MiB:0} MiB");
        return Finding.Warning($"{name} is nearly full: {room} are free.", FreeSpace);
    }

    private Finding? LogProblem()
    {
        var consequence = storage.Stale ? " It is unready, and its proxies move to other servers." : "";
        return storage.Fault switch
        {
            StorageFault.DiskFull => Finding.Error(
                $"The data disk{On(DiskPurpose.Data)} is full, so the server takes no writes.{consequence}", FreeSpace),
            StorageFault.DiskStalled => Finding.Error(
                $"The data disk{On(DiskPurpose.Data)} has not completed a write for several seconds.{consequence}",
                "Look for a frozen, detached or throttled volume. The server recovers by itself when the disk responds."),
            StorageFault.ApplyStalled => Finding.Error(
                $"The server has applied no log entry for several seconds, although some are waiting.{consequence}",
                "A large restore ends by itself. Otherwise look for a lack of CPU or memory."),
            StorageFault.QuotaExceeded => Finding.Error(
                $"etcd has exceeded its space quota, so the cluster takes no writes, not even deletions.{consequence}",
                "Compact and defragment etcd, or raise its quota. Then run `etcdctl alarm disarm`; no restart is needed. "
                + "The servers have removed the entries that they can do without."),
            _ when storage.Stale => Finding.Error(
                $"The server knows a leader, but cannot follow it.{consequence}",
                "Check its CPU, and its network path to the other servers (or to etcd, with `--log etcd`)."),
            _ when storage.UsesReserve => Finding.Error(
                $"The data disk{On(DiskPurpose.Data)} is full, so the server writes to its reserve. Unless a majority of the servers has "
                + "room, the cluster takes only deletions and what keeps the mesh running.",
                "Delete keys and then run `konsulctl kv purge --recurse PREFIX/`, or free space on that volume; no restart is needed."),
            _ when storage.SlowSyncMs > 0 => Finding.Warning(
                $"The data disk{On(DiskPurpose.Data)} takes {Finding.Round(TimeSpan.FromMilliseconds(storage.SlowSyncMs))} for each write.",
                "Look for a throttled volume, or move the data directory to a faster disk that nothing else writes to."),
            _ => null,
        };
    }

    private bool IsAlreadyNamed(DiskStatus disk) => disk.Purpose switch
    {
        DiskPurpose.Data => storage.Fault == StorageFault.DiskFull || storage.UsesReserve,
        DiskPurpose.Audit => storage.AuditError.Length > 0,
        _ => false,
    };

    private string On(string purpose) =>
        storage.Disks.FirstOrDefault(disk => disk.Purpose == purpose) is { } disk ? $" at {disk.Path}" : "";
}
