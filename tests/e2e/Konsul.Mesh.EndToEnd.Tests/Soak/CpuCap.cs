namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>A cgroup whose share of the CPU can be limited for a while, as on a full node.</summary>
internal sealed class CpuCap(string path) : IDisposable
{
    private const int PeriodMicroseconds = 100_000;

    /// <summary>A shell command that moves the shell into the cgroup.</summary>
    public string Join => $"echo $$ >'{path}/cgroup.procs'";

    /// <returns>Null if this machine does not allow it.</returns>
    public static CpuCap? TryCreate(string name) => ControlGroups.TryCreate("cpu", name) is { } path ? new CpuCap(path) : null;

    /// <param name="cores">Null lifts the limit.</param>
    public void Limit(double? cores)
    {
        var (file, unlimited) = ControlGroups.IsV2 ? ("cpu.max", "max") : ("cpu.cfs_quota_us", "-1");
        File.WriteAllText(Path.Combine(path, file), cores is { } share ? $"{(int)(share * PeriodMicroseconds)}" : unlimited);
    }

    /// <summary>Its processes must have exited.</summary>
    public void Dispose() => Directory.Delete(path);
}
