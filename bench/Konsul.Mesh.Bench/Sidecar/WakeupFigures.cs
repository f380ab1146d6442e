using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// The wakeups, CPU and threads of sidecars that have a healthy app and no traffic, on a small and a large node. As root, they are also
/// measured under a memory limit, as in a pod. All idle at the same time, with those of <c>BEFORE</c>.
/// </summary>
internal static class WakeupFigures
{
    private const string Any = "127.0.0.1:0";

    /// <summary>Longer than the thread pool keeps the threads that the start has needed.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(30);

    /// <summary>A multiple of the intervals of keepalives and reports.</summary>
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(10);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var app = await NginxApp.StartAsync(Path.Combine(run.Folder, "app"), run.Time, cancel);
        List<MemoryCgroup> cgroups = [];
        try
        {
            await using var started = new DisposableList();
            List<Subject> subjects = [];
            foreach (var (index, setting) in Settings(run.Options).Index())
            {
                var name = $"idle-{index}";
                var bin = WriteLauncher(setting, Path.Combine(run.Folder, name));
                if (setting.IsLimited)
                {
                    cgroups.Add(new MemoryCgroup(bin, run.Folder, run.Options.MemoryMebibytes));
                    bin = cgroups[^1].Bin;
                }

                string[] role = ["--service", name, "--service-port", $"{app.Port}", "--inbound-addr", Any, "--outbound-addr", Any];
                var sidecar = await KonsulSidecar.StartAsync(bin, run.Folder, name, run.Server, role, run.Time, cancel);
                subjects.Add(new Subject(setting, started.Add(sidecar.Process).Id));
            }

            await Task.Delay(Settle, run.Time, cancel);
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                await Task.WhenAll(subjects.Select(subject => subject.MeasureAsync(run.Time, cancel)));
            }

            return [.. subjects.SelectMany(subject => subject.Rows())];
        }
        finally
        {
            cgroups.ForEach(cgroup => cgroup.Dispose());
        }
    }

    private static IEnumerable<Setting> Settings(BenchOptions options) =>
        from isBefore in (bool[])[false, true]
        where !isBefore || options.Before.Length > 0
        from isLimited in (bool[])[false, true]
        where !isLimited || Environment.IsPrivilegedProcess
        from cores in (int[])[2, 64]
        select new Setting(isBefore ? options.Before : options.KonsulBin, isBefore, isLimited, cores);

    /// <returns>A folder whose konsul-proxy sees the setting's cores.</returns>
    private static string WriteLauncher(Setting setting, string folder)
    {
        var launcher = Path.Combine(Directory.CreateDirectory(folder).FullName, "konsul-proxy");
        File.WriteAllText(launcher, $"#!/bin/sh\nDOTNET_PROCESSOR_COUNT={setting.Cores} exec '{setting.Bin}/konsul-proxy' \"$@\"\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }

        return folder;
    }

    private sealed record Setting(string Bin, bool IsBefore, bool IsLimited, int Cores);

    private sealed class Subject(Setting setting, int pid)
    {
        private readonly List<(double Wakeups, double Millicores, double Threads)> _rounds = [];

        public async Task MeasureAsync(TimeProvider time, CancellationToken cancel)
        {
            var (before, cpu, started) = (ProcStat.WakeupsByThread(pid), ProcStat.CpuMicroseconds(pid), time.GetTimestamp());
            await Task.Delay(Round, time, cancel);
            var seconds = time.GetElapsedTime(started).TotalSeconds;
            var after = ProcStat.WakeupsByThread(pid);
            var wakeups = after.Sum(thread => thread.Value - before.GetValueOrDefault(thread.Key));
            _rounds.Add((wakeups / seconds, (ProcStat.CpuMicroseconds(pid) - cpu) / 1000 / seconds, after.Count));
        }

        public FigureRow[] Rows()
        {
            var limit = setting.IsLimited ? ", memory limit" : "";
            var title = $"idle sidecar{(setting.IsBefore ? " before" : "")}, {setting.Cores} cores{limit}";
            return
            [
                new($"{title}, wakeups", "/s", Spread.Of(_rounds.Select(r => r.Wakeups)), setting.IsBefore ? null : "at most 15"),
                new($"{title}, CPU", "millicores", Spread.Of(_rounds.Select(r => r.Millicores)), setting.IsBefore ? null : "at most 1"),
                new($"{title}, threads", "", Spread.Of(_rounds.Select(r => r.Threads)), null),
            ];
        }
    }
}
