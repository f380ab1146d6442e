using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>One of three instances goes wrong under a steady load, with default settings: how many requests are answered with 200 within a second.</summary>
internal static class FaultFigures
{
    private const int Instances = 3;
    private const int PerSecond = 1000;
    private static readonly TimeSpan Before = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Recover = TimeSpan.FromSeconds(45);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var apps = Enumerable.Range(0, Instances).Select(_ => new FaultyApp(run.Time)).ToArray();
        List<KonsulSidecar> sidecars = [];
        try
        {
            foreach (var (i, app) in apps.Index())
            {
                await run.Server.RegisterAsync($"api-{i}", "api", app.Port, [], cancel);
                sidecars.Add(await StartAsync($"api-{i}"));
            }

            var port = FreePorts.Next();
            await run.Server.RegisterAsync("web", "web", FreePorts.Next(), [("api", port)], cancel);
            sidecars.Add(await StartAsync("web"));
            var address = new Uri($"http://127.0.0.1:{port}/");
            await Http.WaitForAsync(sidecars[^1].Process, address, TimeSpan.FromSeconds(15), run.Time, cancel);
            using (var warmup = new OpenLoop(address, PerSecond, run.Time))
            {
                await warmup.RunAsync(run.Options.KonsulWarmup, cancel);
            }

            List<FigureRow> rows = [];
            foreach (var state in new[] { AppState.Failing, AppState.Hanging, AppState.Slow })
            {
                rows.AddRange(await GoWrongAsync(run, address, apps[0], state, cancel));
            }

            return rows;
        }
        finally
        {
            foreach (var sidecar in sidecars)
            {
                await sidecar.Process.DisposeAsync();
            }

            Array.ForEach(apps, a => a.Dispose());
        }

        Task<KonsulSidecar> StartAsync(string id) =>
            KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, id, run.Server, ["--sidecar-for", id], run.Time, cancel);
    }

    private static async Task<IReadOnlyList<FigureRow>> GoWrongAsync(PartRun run, Uri address, FaultyApp app, AppState state, CancellationToken cancel)
    {
        using var load = new OpenLoop(address, PerSecond, run.Time);
        var running = load.RunAsync(Before + (2 * run.Options.Duration), cancel);
        await Task.Delay(Before, run.Time, cancel);
        app.State = state;
        await running;
        app.State = AppState.Well;
        var share = 100.0 * load.Answered.Count / (load.Answered.Count + load.Failed);
        var last = load.Failed == 0 ? 0 : (load.LastFailure - Before).TotalMilliseconds;

        // Let an ejected instance return before the next fault.
        await Task.Delay(Recover, run.Time, cancel);
        var what = state.ToString().ToLowerInvariant();
        return
        [
            new($"one of three instances {what}, {PerSecond} requests/s: 200 responses within 1 s", "%", Spread.Of([share]), ">= 99.9 %"),
            new($"one of three instances {what}: time to the last failed request", "ms", Spread.Of([last]), "< 1000 ms"),
        ];
    }
}
