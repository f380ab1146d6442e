using System.Globalization;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>A cgroup (v1 or v2) with a memory limit and no swap, as a container has.</summary>
internal sealed class MemoryCap : IDisposable
{
    private static readonly bool IsV2 = ControlGroups.IsV2;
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
        if (ControlGroups.TryCreate("memory", name) is not { } path)
            return null;

        File.WriteAllText(Path.Combine(path, IsV2 ? "memory.max" : "memory.limit_in_bytes"), $"{mebibytes << 20}");
        if (Path.Combine(path, IsV2 ? "memory.swap.max" : "memory.swappiness") is var swap && File.Exists(swap))
            File.WriteAllText(swap, "0");
        return new MemoryCap(path);
    }

    /// <summary>Its processes must have exited.</summary>
    public void Dispose() => Directory.Delete(_path);
}
