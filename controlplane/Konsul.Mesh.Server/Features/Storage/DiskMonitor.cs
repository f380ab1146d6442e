using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Storage;

/// <summary>Measures the free space wherever this server writes. It does so in the background, since a network disk can hang.</summary>
internal sealed class DiskMonitor(IReadOnlyList<DiskMonitor.Location> locations)
{
    /// <summary>How often <see cref="MeasureAsync"/> is to be called.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>A tenth of a large disk is still plenty, so its reserve ends here.</summary>
    private const long MaxReserveBytes = 1L << 30;

    private volatile DiskStatus[] _disks = [];

    /// <summary>As last measured. A folder that cannot be measured is left out.</summary>
    public IReadOnlyList<DiskStatus> Disks => _disks;

    /// <summary>Whether less is left than a tenth of the disk, or than the next file needs.</summary>
    public static bool IsLow(long availableBytes, long totalBytes, long neededBytes) =>
        availableBytes < Math.Max(neededBytes, Math.Min(totalBytes / 10, MaxReserveBytes));

    public Task MeasureAsync(CancellationToken cancellation)
    {
        _disks = [.. locations.Select(Measure).OfType<DiskStatus>()];
        return Task.CompletedTask;
    }

    private static DiskStatus? Measure(Location location)
    {
        try
        {
            var drive = new DriveInfo(location.Folder);
            var (available, total) = (drive.AvailableFreeSpace, drive.TotalSize);

            // A file system without a limit, such as ramfs, reports a size of zero.
            return total == 0 ? null : new DiskStatus
            {
                Purpose = location.Purpose,
                Path = location.Folder,
                AvailableBytes = available,
                TotalBytes = total,
                Low = IsLow(available, total, location.NeededBytes()),
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <param name="Purpose">See <see cref="DiskPurpose"/>.</param>
    /// <param name="NeededBytes">The room that the next files there will take.</param>
    internal sealed record Location(string Purpose, string Folder, Func<long> NeededBytes);
}
