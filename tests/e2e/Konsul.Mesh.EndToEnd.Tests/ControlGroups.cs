namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>Creates cgroups, v1 or v2, as near to the test's own as the machine allows.</summary>
internal static class ControlGroups
{
    public static bool IsV2 { get; } = File.Exists("/sys/fs/cgroup/cgroup.controllers");

    /// <returns>The new cgroup's folder; null if this machine does not allow it.</returns>
    public static string? TryCreate(string controller, string name)
    {
        try
        {
            return FindParent(controller) is { } parent ? Directory.CreateDirectory(Path.Combine(parent, name)).FullName : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The nearest cgroup, from the test's own upwards, whose children can use the controller.</summary>
    private static string? FindParent(string controller)
    {
        var root = IsV2 ? "/sys/fs/cgroup" : $"/sys/fs/cgroup/{controller}";
        var own = File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3))
            .FirstOrDefault(fields => fields[1].Split(',').Contains(IsV2 ? "" : controller))?[2];
        for (; own is not null; own = Path.GetDirectoryName(own))
        {
            var file = Path.Combine(root + own, IsV2 ? "cgroup.subtree_control" : "cgroup.procs");
            if (File.Exists(file) && (!IsV2 || File.ReadAllText(file).Split(' ', '\n').Contains(controller)))
                return root + own;
        }

        return null;
    }
}
