using System.Globalization;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>A cgroup (v1 or v2) with a memory limit and no swap, as a container has.</summary>
internal sealed class MemoryCap : IDisposable
{
    private static readonly bool IsV2 = File.Exists("/sys/fs/cgroup/cgroup.controllers");
    private readonly string _path;

    private MemoryCap(string path) => _path = path;

    /// <summary>A shell command that moves the shell into the cgroup.</summary>
    public string Join => $"echo $$ >'{_path}/cgroup.procs'";

    public int OomKills => int.Parse(
        File.ReadLines(Path.Combine(_path, IsV2 ? "memory.events" : "memory.oom_control"))
            .Select(line => line.Split(' ')).First(fields => fields[0] == "oom_kill")[1],
        CultureInfo.InvariantCulture);

    /// <returns>Null if this machine does not allow it.</returns>
    public static MemoryCap? TryCreate(string name, long mebibytes)
    {
        if (FindParent() is not { } parent)
            return null;
        var path = Path.Combine(parent, name);
        try
        {
            Directory.CreateDirectory(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        File.WriteAllText(Path.Combine(path, IsV2 ? "memory.max" : "memory.limit_in_bytes"), $"{mebibytes << 20}");
        if (Path.Combine(path, IsV2 ? "memory.swap.max" : "memory.swappiness") is var swap && File.Exists(swap))
            File.WriteAllText(swap, "0");
        return new MemoryCap(path);
    }

    /// <summary>Its processes must have exited.</summary>
    public void Dispose() => Directory.Delete(_path);

    /// <summary>The nearest cgroup, from the test's own upwards, whose children can have a memory limit.</summary>
    private static string? FindParent()
    {
        var root = IsV2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
        var own = File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3))
            .FirstOrDefault(fields => fields[1] == (IsV2 ? "" : "memory"))?[2];
        for (; own is not null; own = Path.GetDirectoryName(own))
        {
            var file = Path.Combine(root + own, IsV2 ? "cgroup.subtree_control" : "memory.limit_in_bytes");
            if (File.Exists(file) && (!IsV2 || File.ReadAllText(file).Contains("memory", StringComparison.Ordinal)))
                return root + own;
        }

        return null;
    }
}
