using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Lock;

/// <summary>Stops a command and its descendants, since a shell exits on SIGTERM and leaves its children running.</summary>
internal static partial class ProcessTree
{
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private const int SigKill = 9;
    private const int SigTerm = 15;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Sends SIGTERM to the command, then to the descendants that outlive it, and SIGKILL after <see cref="Grace"/>.</summary>
    public static async Task StopAsync(Process command, TimeProvider time)
    {
        if (!Platform.IsUnix)
        {
            // Windows has no signal that asks one process to stop.
            command.Kill(entireProcessTree: true);
            await command.WaitForExitAsync();
            return;
        }

        var (started, running, signaled) = (time.GetTimestamp(), WithDescendants([command.Id]), new HashSet<int>());
        while ((!command.HasExited || running.Count > 0) && time.GetElapsedTime(started) < Grace)
        {
            Send(SigTerm, (command.HasExited ? running : [command.Id]).Where(signaled.Add));
            await Task.Delay(PollInterval, time);
            running = WithDescendants(running);
        }

        command.Kill(entireProcessTree: true);
        Send(SigKill, WithDescendants(running));
        await command.WaitForExitAsync();
    }

    [UnsupportedOSPlatform("windows")]
    private static void Send(int signal, IEnumerable<int> ids)
    {
        foreach (var id in ids)
            _ = Kill(id, signal);
    }

    /// <summary>Only running processes.</summary>
    private static List<int> WithDescendants(List<int> roots)
    {
        var all = Platform.IsLinux ? [.. Directory.GetDirectories("/proc").Select(Read).OfType<(int Id, int Parent)>()] : ListWithPs();
        var children = all.ToLookup(process => process.Parent, process => process.Id);
        var found = all.Select(process => process.Id).Intersect(roots).ToList();
        for (var i = 0; i < found.Count; i++)
            found.AddRange([.. children[found[i]].Except(found)]);
        return found;
    }

    /// <summary>For a system without /proc; empty if it has no ps either.</summary>
    private static List<(int Id, int Parent)> ListWithPs()
    {
        List<(int Id, int Parent)> processes = [];
        var start = new ProcessStartInfo("/bin/ps", ["-A", "-o", "pid=", "-o", "ppid=", "-o", "stat="]) { RedirectStandardOutput = true };
        if (!File.Exists(start.FileName))
            return processes;
        using var ps = Process.Start(start)!;
        while (ps.StandardOutput.ReadLine() is { } line)
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var id, var parent, [not 'Z', ..]])
                processes.Add((int.Parse(id, CultureInfo.InvariantCulture), int.Parse(parent, CultureInfo.InvariantCulture)));
        }

        return processes;
    }

    private static (int Id, int Parent)? Read(string directory)
    {
        try
        {
            // The format is "PID (NAME) STATE PPID ...", and the name may contain parentheses.
            return int.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out var id)
                && File.ReadAllText($"{directory}/stat").Split(") ")[^1].Split(' ') is [not "Z", var parent, ..]
                ? (id, int.Parse(parent, CultureInfo.InvariantCulture))
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int pid, int signal);
}
