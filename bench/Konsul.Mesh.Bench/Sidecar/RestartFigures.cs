using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>All sidecars are replaced by new processes, one after the other, under a steady load: how many requests fail, and how long the slowest takes.</summary>
internal static class RestartFigures
{
    private const int Instances = 3;
    private const int PerSecond = 1000;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var apps = Enumerable.Range(0, Instances).Select(_ => new FaultyApp(run.Time)).ToArray();
        Dictionary<string, KonsulSidecar> sidecars = [];
        try
        {
            foreach (var (i, app) in apps.Index())
            {
                await run.Server.RegisterAsync($"api-{i}", "api", app.Port, [], cancel);
                sidecars[$"api-{i}"] = await StartAsync($"api-{i}");
            }

            var port = FreePorts.Next();
            await run.Server.RegisterAsync("web", "web", FreePorts.Next(), [("api", port)], cancel);
            sidecars["web"] = await StartAsync("web");
            var address = new Uri($"http://127.0.0.1:{port}/");
            await Http.WaitForAsync(sidecars["web"].Process, address, TimeSpan.FromSeconds(15), run.Time, cancel);
            using (var warmup = new OpenLoop(address, PerSecond, run.Time))
            {
                await warmup.RunAsync(run.Options.KonsulWarmup, cancel);
            }

            return await RestartAsync(run, sidecars, address, StartAsync, cancel);
        }
        finally
        {
            foreach (var sidecar in sidecars.Values)
            {
                await sidecar.Process.DisposeAsync();
            }

            Array.ForEach(apps, a => a.Dispose());
        }

        Task<KonsulSidecar> StartAsync(string id) => KonsulSidecar.StartAsync(
            run.Options.KonsulBin, run.Folder, id, run.Server, ["--sidecar-for", id, "--hot-restart", Path.Combine(run.Folder, $"{id}.sock")], run.Time, cancel);
    }

    private static async Task<IReadOnlyList<FigureRow>> RestartAsync(
        PartRun run, Dictionary<string, KonsulSidecar> sidecars, Uri address, Func<string, Task<KonsulSidecar>> start, CancellationToken cancel)
    {
        using var load = new OpenLoop(address, PerSecond, run.Time);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var running = load.RunAsync(sidecars.Count * WaitTimeout, enough.Token);
        await Task.Delay(TimeSpan.FromSeconds(1), run.Time, cancel);
        List<double> seconds = [];
        foreach (var (id, older) in sidecars.ToList())
        {
            var started = run.Time.GetTimestamp();
            sidecars[id] = await start(id);
            await Poll.UntilAsync($"{older.Process.Name} to exit", _ => Task.FromResult(older.Process.HasExited ? null : "still running"),
                WaitTimeout, run.Time, cancel);
            seconds.Add(run.Time.GetElapsedTime(started).TotalSeconds);
            await older.Process.DisposeAsync();
        }

        await Task.Delay(TimeSpan.FromSeconds(1), run.Time, cancel);
        var (failed, answered) = (load.Failed, load.Answered.Count);
        await enough.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
        return
        [
            new($"rolling hot restart of {sidecars.Count} sidecars at {PerSecond} requests/s: failures out of {answered}", "",
                Spread.Of([failed]), "0"),
            new("… p99 latency", "ms", Spread.Of([load.Answered.Percentile(99)]), null),
            new("… maximum latency", "ms", Spread.Of([load.Answered.Percentile(100)]), null),
            new("new sidecar start to old sidecar exit", "s", Spread.Of(seconds), null),
        ];
    }
}
