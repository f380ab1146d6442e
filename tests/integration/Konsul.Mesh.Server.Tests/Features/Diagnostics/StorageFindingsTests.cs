using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

public sealed class StorageFindingsTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(900, 10_000, 0, true)]
    [InlineData(1100, 10_000, 0, false)]
    [InlineData(5000, 1_000_000, 0, false)]
    [InlineData(5000, 1_000_000, 6000, true)]
    [InlineData(60, 256, 64, true)]
    public void IsLow_BelowATenthOrAGibibyte_OrBelowTheNextFile(long available, long total, long needed, bool isLow) =>
        Assert.Equal(isLow, DiskMonitor.IsLow(available * MiB, total * MiB, needed * MiB));

    [Theory]
    [InlineData("data", 20, StorageFault.Unspecified, "", "Warning The data disk at /var/x is nearly full: 20 of 256 MiB are free.")]
    [InlineData("backup", 0, StorageFault.Unspecified, "", "Error The backup disk at /var/x is full.")]
    [InlineData("data", 0, StorageFault.DiskFull, "", "Error The data disk at /var/x is full, so the server takes no writes.")]
    [InlineData("audit", 0, StorageFault.Unspecified, "No space left.", "Error The audit log at /var/x cannot be written: No space left. ")]
    public void Disk_WithoutRoom_IsNamedOnce(string purpose, long available, StorageFault fault, string auditError, string expected)
    {
        var disk = new DiskStatus { Purpose = purpose, Path = "/var/x", AvailableBytes = available * MiB, TotalBytes = 256 * MiB };
        disk.Low = true;

        var finding = Assert.Single(new StorageFindings(new() { Fault = fault, AuditError = auditError, Disks = { disk } }).All());

        Assert.StartsWith(expected, $"{finding.Status} {finding.Message}");
    }

    [Fact]
    public void Disk_OnItsReserve_IsNamedOnce()
    {
        var disk = new DiskStatus { Purpose = "data", Path = "/var/x", TotalBytes = 256 * MiB, Low = true };

        var finding = Assert.Single(new StorageFindings(new() { UsesReserve = true, Disks = { disk } }).All());

        Assert.StartsWith("The data disk at /var/x is full, so the server writes to its reserve.", finding.Message);
    }

    [Fact]
    public void Etcd_WithoutSpace_IsNamedInsteadOfTheDataDisk()
    {
        var disk = new DiskStatus { Purpose = "data", Path = "/var/x", AvailableBytes = 200 * MiB, TotalBytes = 256 * MiB };

        var finding = Assert.Single(new StorageFindings(new() { Fault = StorageFault.QuotaExceeded, Disks = { disk } }).All());

        Assert.Equal(
            "Error etcd has exceeded its space quota, so the cluster takes no writes, not even deletions.",
            $"{finding.Status} {finding.Message}");
    }
}
