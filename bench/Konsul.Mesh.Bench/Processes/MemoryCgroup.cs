using System.Globalization;

namespace Konsul.Mesh.Bench.Processes;

/// <summary>A memory cgroup for one program. Needs root. Dispose it after its process has exited.</summary>
internal sealed class MemoryCgroup : IDisposable
{
    private readonly string _path;
    private readonly bool _isV1;

    /// <param name="bin">The folder with the program.</param>
    /// <param name="folder">Where <see cref="Bin"/> is created.</param>
    public MemoryCgroup(string bin, string folder, int? mebibytes, string program = "konsul-proxy")
    {
        var name = $"konsul-bench-{Guid.NewGuid():N}";
        var own = File.ReadLines("/proc/self/cgroup").Select(l => l.Split(':', 3)).FirstOrDefault(f => f[1] == "memory")?[2];

        // In v2, a cgroup that has processes cannot have limited children.
        (_isV1, _path) = (own is not null, own is null ? $"/sys/fs/cgroup/{name}" : $"/sys/fs/cgroup/memory{own}/{name}");
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            throw new BenchException("memory cgroups need root");
        }

        LimitBytes = (mebibytes ?? 0) * 1024L * 1024;
        Directory.CreateDirectory(_path);
        if (mebibytes is not null)
        {
            File.WriteAllText($"{_path}/{(_isV1 ? "memory.limit_in_bytes" : "memory.max")}", $"{mebibytes}M");
        }

        if (_isV1)
        {
            // v1 counts socket buffers separately, and only once they have a limit.
            File.WriteAllText($"{_path}/memory.kmem.tcp.limit_in_bytes", "2G");
        }

        Bin = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
        File.WriteAllText($"{Bin}/{program}", $"#!/bin/sh\necho $$ >'{_path}/cgroup.procs' && exec '{bin}/{program}' \"$@\"\n");
        File.SetUnixFileMode($"{Bin}/{program}", UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    /// <summary>A folder whose program starts in the cgroup.</summary>
    public string Bin { get; }

    public long LimitBytes { get; }

    /// <summary>The most that the kernel has counted against the limit, including the page cache.</summary>
    public long PeakBytes => Read(_isV1 ? "memory.max_usage_in_bytes" : "memory.peak");

    /// <summary>How often the usage was about to exceed the limit; null on v1.</summary>
    public long? LimitHits => _isV1 ? null : ReadKeyed("memory.events")["max"];

    public long OomKills => ReadKeyed(_isV1 ? "memory.oom_control" : "memory.events")["oom_kill"];

    /// <returns>Bytes. The total includes the socket buffers, but not the page cache, which the kernel can reclaim.</returns>
    public (long Total, long Sockets) ReadUsage()
    {
        var statistics = ReadKeyed("memory.stat");
        var pageCache = statistics["active_file"] + statistics["inactive_file"];
        var sockets = _isV1 ? Read("memory.kmem.tcp.usage_in_bytes") : statistics["sock"];
        var charged = _isV1 ? Read("memory.usage_in_bytes") + sockets : Read("memory.current");
        return (charged - pageCache, sockets);
    }

    public void Dispose() => Directory.Delete(_path);

    private long Read(string file) => long.Parse(File.ReadAllText($"{_path}/{file}"), CultureInfo.InvariantCulture);

    private Dictionary<string, long> ReadKeyed(string file) => File.ReadLines($"{_path}/{file}")
        .Select(line => line.Split(' '))
        .ToDictionary(fields => fields[0], fields => long.Parse(fields[1], CultureInfo.InvariantCulture));
}
