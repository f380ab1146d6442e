using System.Globalization;

namespace Konsul.Mesh.Bench.Control;

/// <summary>Watches the thread on which a .NET runtime recompiles hot methods.</summary>
internal static class JitActivity
{
    private const string ThreadName = ".NET Tiered Com";
    private const double BusyCores = 0.1;
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);

    public static async Task<bool> IsBusyAsync(int[] processes, TimeProvider time, CancellationToken cancel)
    {
        var before = RunTimes(processes);
        await Task.Delay(Window, time, cancel);
        return RunTimes(processes).Sum(t => t.Value - before.GetValueOrDefault(t.Key)) > BusyCores * Window.TotalNanoseconds;
    }

    /// <summary>Nanoseconds by thread.</summary>
    private static Dictionary<string, long> RunTimes(int[] processes)
    {
        Dictionary<string, long> times = [];
        foreach (var thread in processes.SelectMany(pid => Directory.GetDirectories($"/proc/{pid}/task")))
        {
            try
            {
                if (File.ReadAllText($"{thread}/comm").StartsWith(ThreadName, StringComparison.Ordinal))
                    times[thread] = long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
            }
            catch (IOException)
            {
                // The thread has ended.
            }
        }

        return times;
    }
}
