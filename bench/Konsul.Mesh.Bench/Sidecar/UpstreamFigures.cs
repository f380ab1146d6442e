using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>A sidecar whose service calls very many others, each by a local port.</summary>
internal static class UpstreamFigures
{
    private const int Upstreams = 1000;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var (onePrivate, oneReady) = await StartAsync(run, "few", 1, cancel);
        var (allPrivate, allReady) = await StartAsync(run, "many", Upstreams, cancel);
        return
        [
            Row("sidecar start to ready, 1 upstream", "ms", oneReady),
            Row($"sidecar start to ready, {Upstreams} upstreams", "ms", allReady),
            Row("private memory with 1 upstream", "MB", onePrivate / 1e6),
            Row($"private memory with {Upstreams} upstreams", "MB", allPrivate / 1e6),
            Row("private memory per upstream", "KB", (allPrivate - onePrivate) / 1e3 / (Upstreams - 1)),
        ];

        static FigureRow Row(string name, string unit, double value) => new(name, unit, Spread.Of([value]), null);
    }

    private static async Task<(long Private, double Ready)> StartAsync(PartRun run, string name, int upstreams, CancellationToken cancel)
    {
        var called = Enumerable.Range(0, upstreams).Select(i => ($"svc-{i}", FreePorts.Next())).ToArray();
        foreach (var (service, _) in called)
        {
            await run.Server.RegisterAsync(service, service, 8080, [], cancel);
        }

        await run.Server.RegisterAsync(name, name, FreePorts.Next(), called, cancel);
        var started = run.Time.GetTimestamp();
        var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, name, run.Server, ["--sidecar-for", name], run.Time, cancel);
        await using var process = sidecar.Process;
        var ready = run.Time.GetElapsedTime(started).TotalMilliseconds;
        await Task.Delay(TimeSpan.FromSeconds(5), run.Time, cancel);
        return (ProcStat.PrivateBytes(process.Id), ready);
    }
}
