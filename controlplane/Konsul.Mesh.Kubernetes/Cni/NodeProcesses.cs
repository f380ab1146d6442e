using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>
/// Finds pods' network namespaces through the node's /proc. A process belongs to the pod whose UID is in its cgroup's path. A pod's IP
/// address would not do: the kubelet reports it late, and after a reboot the reported one may belong to another pod.
/// </summary>
internal sealed partial class NodeProcesses(string proc)
{
    /// <summary>Of the fields of /proc/PID/stat that follow the program's name.</summary>
    private const int StartTimeField = 19;

    /// <summary>
    /// For each of these pods that has a sandbox, its oldest process outside the node's network. That is the runtime's pause process or
    /// else the first container's; a later one may have made a namespace of its own.
    /// </summary>
    public Dictionary<string, PodProcess> FindSandboxes(IReadOnlySet<string> podUids)
    {
        var nodeNetwork = NodeNetwork();
        var processes =
            from id in ProcessIds()
            let uid = PodUidOf(id)
            where uid is not null && podUids.Contains(uid) && NetworkOf(id) is { } network && network != nodeNetwork
            let started = StartTimeOf(id)
            where started is not null
            select new PodProcess(uid, id, started.Value);
        return processes.GroupBy(process => process.PodUid)
            .ToDictionary(pod => pod.Key, pod => pod.MinBy(process => (process.StartTime, process.Id))!);
    }

    /// <summary>The start time tells a process from a later one with the same ID.</summary>
    public bool IsAlive(PodProcess process) => StartTimeOf(process.Id) == process.StartTime;

    public bool Runs(string program) => ProcessIds().Any(id => Read(id, "comm")?.TrimEnd('\n') == program);

    /// <exception cref="IOException">The process has ended.</exception>
    public SafeFileHandle OpenNetwork(PodProcess process)
    {
        var network = File.OpenHandle($"{proc}/{process.Id}/ns/net");
        if (IsAlive(process))
            return network;
        network.Dispose();
        throw new IOException("the pod's sandbox has ended");
    }

    /// <summary>Opens the file that a process of the node holds open.</summary>
    public SafeFileHandle OpenDescriptor(int processId, int descriptor) => File.OpenHandle($"{proc}/{processId}/fd/{descriptor}");

    /// <exception cref="CniException">The daemon may not look at the node's processes.</exception>
    public string NodeNetwork() => NetworkOf(1)
        ?? throw new CniException($"cannot read {proc}/1/ns/net; the daemon needs SYS_PTRACE, and no AppArmor or SELinux confinement");

    /// <summary>The cgroupfs driver writes the UID with hyphens, and the systemd driver with underscores.</summary>
    [GeneratedRegex("pod([0-9a-f]{8}(?:[-_][0-9a-f]{4}){3}[-_][0-9a-f]{12})")]
    private static partial Regex PodCgroup();

    private IEnumerable<int> ProcessIds() =>
        from directory in Directory.EnumerateDirectories(proc)
        let name = Path.GetFileName(directory)
        where name.All(char.IsAsciiDigit)
        select int.Parse(name, CultureInfo.InvariantCulture);

    private string? PodUidOf(int id) =>
        PodCgroup().Match(Read(id, "cgroup") ?? "") is { Success: true } match ? match.Groups[1].Value.Replace('_', '-') : null;

    private long? StartTimeOf(int id)
    {
        // The name is in parentheses, and may contain both them and spaces.
        var stat = Read(id, "stat") ?? "";
        var fields = stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return long.TryParse(fields.ElementAtOrDefault(StartTimeField), CultureInfo.InvariantCulture, out var ticks) ? ticks : null;
    }

    private string? NetworkOf(int id) => UnlessGone(() => new FileInfo($"{proc}/{id}/ns/net").LinkTarget);

    private string? Read(int id, string file) => UnlessGone(() => File.ReadAllText($"{proc}/{id}/{file}"));

    private static string? UnlessGone(Func<string?> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
