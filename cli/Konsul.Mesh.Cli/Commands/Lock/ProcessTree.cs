using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Konsul.Mesh.Net;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Cli.Commands.Lock;

/// <summary>Stops a command and its descendants, since a shell exits on SIGTERM and leaves its children running.</summary>
internal static class ProcessTree
{
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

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
            Send(PosixSignal.SIGTERM, (command.HasExited ? running : [command.Id]).Where(signaled.Add));
            await Task.Delay(PollInterval, time);
            running = WithDescendants(running);
        }

        command.Kill(entireProcessTree: true);
        Send(PosixSignal.SIGKILL, WithDescendants(running));
        await command.WaitForExitAsync();
    }

    private static void Send(PosixSignal signal, IEnumerable<int> ids)
    {
        foreach (var id in ids)
        {
            try
            {
                if (SafeProcessHandle.TryOpen(id, out var process))
                {
                    using (process)
                    {
                        process.Signal(signal);
                    }
                }
            }
            catch (Exception e) when (e is Win32Exception or UnauthorizedAccessException)
            {
                // A process of another user, such as a child of sudo, refuses the signal. The others must still get it.
            }
        }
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
}
