using System.Globalization;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The cgroup, of version 1 or 2, whose memory limit binds this process (cgroups(7)).</summary>
/// <param name="Folder">Contains the cgroup's files.</param>
/// <param name="Limit">In bytes.</param>
public sealed record CgroupMemory(string Folder, long Limit)
{
    /// <summary>cgroup v1 reports no limit as a number near 2^63.</summary>
    private const long NoLimit = 1L << 56;

    private const string V1LimitFile = "memory.limit_in_bytes";
    private const string V2LimitFile = "memory.max";

    /// <param name="root">The directory that contains proc and sys.</param>
    /// <returns>Of the process's cgroup and its ancestors, the one with the lowest limit; null if none has a limit.</returns>
    public static CgroupMemory? Find(string root) => ReadLines(Path.Join(root, "proc/self/cgroup"))
        .SelectMany(line => line.Split(':', 3) switch
        {
            [_, "", var path] => Files("sys/fs/cgroup", path, V2LimitFile),
            [_, "memory", var path] => Files("sys/fs/cgroup/memory", path, V1LimitFile),
            _ => [],
        })
        .Select(file => ReadLimit(Path.Join(root, file)))
        .OfType<CgroupMemory>()
        .MinBy(cgroup => cgroup.Limit);

    private static CgroupMemory? ReadLimit(string file) =>
        ReadLines(file) is [var text, ..] && ParseBytes(text) is > 0 and < NoLimit and var limit
            ? new CgroupMemory(Path.GetDirectoryName(file)!, limit)
            : null;

    private static long ParseBytes(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var bytes) ? bytes : 0;

    /// <summary>A container without a cgroup namespace sees its host path, but has its own cgroup at the mount point.</summary>
    private static IEnumerable<string> Files(string mount, string? path, string name)
    {
        for (; !string.IsNullOrEmpty(path); path = Path.GetDirectoryName(path))
        {
            yield return Path.Join(mount, path, name);
        }
    }

    private static string[] ReadLines(string file)
    {
        try
        {
            return File.Exists(file) ? File.ReadAllLines(file) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
