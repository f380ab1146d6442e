using System.Globalization;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Figures;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Relay;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Sidecar;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench;

/// <summary>One run: a folder of its own, the app, the pairs, the table. Whatever way it ends, its processes and its folder are gone after it.</summary>
internal sealed class BenchRunner(BenchOptions options, TimeProvider time, TextWriter output)
{
    /// <summary>Goals that are measured with proxies of their own, in half the rounds. <c>LOADS</c> selects them like loads.</summary>
    public static readonly OrderedDictionary<string, Func<PartRun, CancellationToken, Task<IReadOnlyList<GoalRow>>>> GoalParts = new()
    {
        ["relay"] = RelayGoals.RunAsync,
        ["memory"] = MemoryFigures.GoalsAsync,
    };

    public async Task<int> RunAsync(CancellationToken cancel)
    {
        string[] required =
        [
            "nginx", "wrk", "openssl", .. options.Loads.Any(load => load is Http2Workload) ? ["h2load"] : Array.Empty<string>(),
            .. options.ProfileFolder.Length > 0 ? ["perf"] : Array.Empty<string>(),
            .. options.CountFolder.Length > 0 ? ["valgrind", "vgdb", "objcopy", "perf"] : Array.Empty<string>(),
        ];
        var missing = required.Where(p => !options.HasProgram(p)).ToArray();
        if (missing.Length > 0)
        {
            throw new BenchException($"required programs not found: {string.Join(", ", missing)}", 69);
        }

        var folder = Directory.CreateTempSubdirectory("konsul-bench-").FullName;
        try
        {
            var report = await MeasureAsync(folder, cancel);
            var markdown = MarkdownWriter.Write(report);
            var path = await ReportFiles.WriteAsync(options.ResultsFolder, report.At.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture), report, markdown, cancel);
            await output.WriteLineAsync($"wrote {path}.md and .json\n\n{markdown}", cancel);
            return report.Failed.Count == 0 ? 0 : 1;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private async Task<BenchReport> MeasureAsync(string folder, CancellationToken cancel)
    {
        var certificates = await MeshCertificates.CreateAsync(Path.Combine(folder, "certificates"), cancel);
        await using var app = await NginxApp.StartAsync(Path.Combine(folder, "app"), time, cancel);
        var setup = new PairSetup(folder, certificates, app.Port, time) { AppSocket = NginxApp.SocketIn(Path.Combine(folder, "app")) };

        var report = new BenchReport(time.GetUtcNow(), Machine.Describe(), options.Rounds, options.Duration.TotalSeconds)
        {
            Limits = LimitsNote.Of(options.KonsulBin),
        };
        foreach (var loads in options.Loads.GroupBy(load => load.Topology))
        {
            await using var grpc = loads.Key is Topology.Grpc or Topology.WebSocket ? await GrpcApp.StartAsync(time, cancel) : null;
            var appPort = grpc is null ? app.Port : loads.Key == Topology.Grpc ? grpc.Port : grpc.Http1Port;
            var own = setup.For($"{loads.Key}") with { Topology = loads.Key, AppPort = appPort };
            if (options.CountFolder.Length > 0)
            {
                await new PairCounter(options, own, report, output).RunAsync([.. loads], cancel);
                continue;
            }

            await using var comparison = new PairComparison(options, own, report, output);
            await comparison.RunAsync([.. loads], cancel);
        }

        report.Goals.AddRange(PairGoals.Of(report.Rows));
        foreach (var name in options.GoalParts)
        {
            await WithKonsulAsync(name, async () =>
            {
                var own = setup.For(name).Folder;
                await using var server = await KonsulServer.StartAsync(options.KonsulBin, own, time, cancel);
                var run = new PartRun(options with { Rounds = (options.Rounds + 1) / 2 }, server, own, time, output);
                var rows = (await GoalParts[name](run, cancel)).ToLookup(row => row.Goal is not null);
                report.Goals.AddRange(rows[true]);
                report.Figures.AddRange(rows[false].Select(row => new FigureRow(row.Name, row.Unit, row.Value, null)));
            });
        }

        if (options.RunFigures)
        {
            var runner = new FigureRunner(options, setup.For("figures"), output);
            await WithKonsulAsync("figures", async () => report.Figures.AddRange(await runner.RunAsync(report.Failed, cancel)));
        }

        return report;

        async Task WithKonsulAsync(string name, Func<Task> work)
        {
            if (PairStarter.WhyNotKonsul(options.KonsulBin) is { } reason)
            {
                report.Skipped.Add($"{name}: {reason}");
            }
            else
            {
                await report.TryAsync(name, work, output, cancel);
            }
        }
    }
}
