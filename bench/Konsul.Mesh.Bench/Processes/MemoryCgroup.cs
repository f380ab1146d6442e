using System.Globalization;

namespace Konsul.Mesh.Bench.Processes;

/// <summary>A memory cgroup for one proxy. Needs root. Dispose it after its process has exited.</summary>
internal sealed class MemoryCgroup : IDisposable
{
    private readonly string _path;
    private readonly bool _isV1;

    /// <param name="bin">The folder with konsul-proxy.</param>
    /// <param name="folder">Where <see cref="Bin"/> is created.</param>
    public MemoryCgroup(string bin, string folder, int mebibytes)
    {
        var name = $"konsul-bench-{Guid.NewGuid():N}";
        var own = File.ReadLines("/proc/self/cgroup").Select(l => l.Split(':', 3)).FirstOrDefault(f => f[1] == "memory")?[2];

        // In v2, a cgroup that has processes cannot have limited children.
        (_isV1, _path) = (own is not null, own is null ? $"/sys/fs/cgroup/{name}" : $"/sys/fs/cgroup/memory{own}/{name}");
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            throw new BenchException("memory cgroups need root");
        }

        Directory.CreateDirectory(_path);
        File.WriteAllText($"{_path}/{(_isV1 ? "memory.limit_in_bytes" : "memory.max")}", $"{mebibytes}M");
        if (_isV1)
        {
            // v1 counts socket buffers separately, and only once they have a limit.
            File.WriteAllText($"{_path}/memory.kmem.tcp.limit_in_bytes", "2G");
        }

        Bin = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
        File.WriteAllText($"{Bin}/konsul-proxy", $"#!/bin/sh\necho $$ >'{_path}/cgroup.procs' && exec '{bin}/konsul-proxy' \"$@\"\n");
        File.SetUnixFileMode($"{Bin}/konsul-proxy", UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    /// <summary>A folder whose konsul-proxy starts in the cgroup.</summary>
    public string Bin { get; }

    /// <summary>Includes socket buffers, but not the page cache, which the kernel can reclaim.</summary>
    public long UsedBytes => (_isV1 ? Read("memory.usage_in_bytes") + Read("memory.kmem.tcp.usage_in_bytes") : Read("memory.current"))
        - File.ReadLines($"{_path}/memory.stat").Select(line => line.Split(' ')).Where(f => f[0] is "active_file" or "inactive_file")
            .Sum(f => long.Parse(f[1], CultureInfo.InvariantCulture));

    public void Dispose() => Directory.Delete(_path);

    private long Read(string file) => long.Parse(File.ReadAllText($"{_path}/{file}"), CultureInfo.InvariantCulture);
}
