using System.Globalization;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.Bench.Processes;

/// <summary>CPU time and private memory of a process and all its descendants, from <c>/proc</c> (proc(5)).</summary>
internal static partial class ProcStat
{
    // USER_HZ: a constant of the kernel's interface to user space on Linux, whatever the timer frequency is.
    private const double TicksPerSecond = 100;

    /// <summary>
    /// User and kernel time, from each process's CPU clock, which counts nanoseconds and includes threads that have ended. Children that
    /// have ended and were waited for are added in clock ticks.
    /// </summary>
    public static double CpuMicroseconds(int pid) => Tree(pid).Sum(p =>
        StatFields(p) is { } fields && GetCpuClock(p, out var clock) == 0 && GetTime(clock, out var time) == 0
            ? (time.Seconds * 1e6) + (time.Nanoseconds / 1e3) + ((Ticks(fields, 16) + Ticks(fields, 17)) / TicksPerSecond * 1e6)
            : 0);

    /// <summary>RssAnon, in bytes: memory that belongs to the process alone and cannot be dropped.</summary>
    public static long PrivateBytes(int pid) => StatusBytes(pid, "RssAnon:");

    /// <summary>RssShmem, in bytes. The runtime keeps compiled code and types there, although no other process shares it.</summary>
    public static long CompiledCodeBytes(int pid) => StatusBytes(pid, "RssShmem:");

    /// <summary>VmSize, in bytes: all that is mapped or only reserved.</summary>
    public static long AddressSpaceBytes(int pid) => StatusBytes(pid, "VmSize:");

    /// <summary>How often the process's present threads have gone to sleep, and so were woken.</summary>
    public static long Wakeups(int pid) => WakeupsByThread(pid).Values.Sum();

    /// <summary>The same for each thread, by its folder.</summary>
    public static Dictionary<string, long> WakeupsByThread(int pid) => Directory.GetDirectories($"/proc/{pid}/task")
        .SelectMany(task => ReadLines($"{task}/status"), (task, line) => (Task: task, Line: line))
        .Where(status => status.Line.StartsWith("voluntary_ctxt_switches:", StringComparison.Ordinal))
        .ToDictionary(status => status.Task, status => long.Parse(status.Line.Split('\t')[^1], CultureInfo.InvariantCulture));

    private static long StatusBytes(int pid, string field) => Tree(pid).Sum(p =>
    {
        var line = ReadLines($"/proc/{p}/status").FirstOrDefault(l => l.StartsWith(field, StringComparison.Ordinal));
        return line is null ? 0 : long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture) * 1024;
    });

    private static List<int> Tree(int root)
    {
        var all = new List<int> { root };
        for (var i = 0; i < all.Count; i++)
        {
            var tasks = Directory.Exists($"/proc/{all[i]}/task") ? Directory.GetDirectories($"/proc/{all[i]}/task") : [];
            foreach (var task in tasks)
            {
                all.AddRange(ReadLines($"{task}/children").SelectMany(l => l.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                    .Select(p => int.Parse(p, CultureInfo.InvariantCulture)));
            }
        }

        return all;
    }

    // The name in field 2 may hold spaces and brackets, so fields are counted from the last bracket; index 0 is field 3.
    private static string[]? StatFields(int pid)
    {
        var line = ReadLines($"/proc/{pid}/stat").FirstOrDefault();
        return line?[(line.LastIndexOf(')') + 2)..].Split(' ');
    }

    private static double Ticks(string[] fields, int number) => double.Parse(fields[number - 3], CultureInfo.InvariantCulture);

    private static string[] ReadLines(string path)
    {
        try
        {
            return File.ReadAllLines(path);
        }
        catch (IOException)
        {
            return []; // ended between listing and reading
        }
    }

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetCpuClock(int pid, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
