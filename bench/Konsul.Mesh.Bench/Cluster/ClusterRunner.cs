using System.Globalization;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>Benchmarks the control plane as a store: against etcd, during server failures, and with a large state.</summary>
internal sealed class ClusterRunner(BenchOptions options, TimeProvider time, TextWriter output)
{
    public async Task<int> RunAsync(CancellationToken cancel)
    {
        var missing = new[] { "h2load", "etcd", "etcdctl" }.Where(p => !options.HasProgram(p)).ToArray();
        if (missing.Length > 0)
        {
            throw new BenchException($"required programs not found: {string.Join(", ", missing)}", 69);
        }

        var folder = Directory.CreateTempSubdirectory("konsul-bench-").FullName;
        try
        {
            var report = await MeasureAsync(folder, cancel);
            var markdown = ClusterMarkdown.Write(report);
            await output.WriteLineAsync($"\n{markdown}", cancel);
            var path = await ReportFiles.WriteAsync(options.ResultsFolder, "cluster-" + report.At.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture), report, markdown, cancel);
            await output.WriteLineAsync($"wrote {path}.md and .json", cancel);
            return report.Failed.Count == 0 ? 0 : 1;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private async Task<ClusterReport> MeasureAsync(string folder, CancellationToken cancel)
    {
        var requests = new RequestFiles(Path.Combine(folder, "requests"));
        List<string> failed = [];
        List<FigureRow> figures = [];
        IReadOnlyList<StoreRow> rows = [];
        List<string> settings = [];
        await PartAsync("footprint", async part =>
            figures.AddRange(await new FootprintFigures(options, part, time, output).RunAsync(requests, cancel)));
        await PartAsync("comparison", async part =>
        {
            await using var etcd = await EtcdCluster.StartAsync(requests, time, cancel);
            await using var konsul = await KonsulCluster.StartAsync(options.KonsulBin, part, requests, time, cancel);
            settings.AddRange(new IStoreCluster[] { etcd, konsul }.Select(s => $"**{s.Name}**: {s.Settings}"));
            rows = await new StoreComparison(options, part, output).RunAsync([etcd, konsul], cancel);
        });
        await PartAsync("failover", part => AloneAsync(part, async konsul =>
            figures.AddRange(await new FailoverFigures(options, konsul, time, output).RunAsync(cancel))));
        foreach (var servers in new[] { 3, 5 })
        {
            await PartAsync("followers", part => AloneAsync(Path.Combine(part, $"{servers}"), async konsul =>
                figures.AddRange(await new FollowerFigures(options, konsul, servers, part, time, output).RunAsync(cancel)), servers));
        }

        await PartAsync("transfer", async part =>
        {
            var own = await TransferAsync(Path.Combine(part, "own"), options.KonsulBin);
            figures.AddRange(own);
            if (options.Before.Length > 0)
            {
                var before = await TransferAsync(Path.Combine(part, "before"), options.Before);
                figures.AddRange(TransferFigures.Compare(own, before));
            }
        });
        await PartAsync("capacity", async part =>
            figures.AddRange(await new CapacityFigures(options, part, time, output).RunAsync(requests, cancel)));
        await PartAsync("state", part => AloneAsync(part, async konsul =>
            figures.AddRange(await new StateFigures(options, konsul, part, time, output).RunAsync(cancel))));
        return new ClusterReport(time.GetUtcNow(), Machine.Describe(), options.Rounds, options.Duration.TotalSeconds, settings, failed, rows, figures);

        async Task<IReadOnlyList<FigureRow>> TransferAsync(string part, string bin)
        {
            IReadOnlyList<FigureRow> measured = [];
            await AloneAsync(
                part, async konsul => measured = await new TransferFigures(options, konsul, part, time, output).RunAsync(cancel), bin: bin);
            Directory.Delete(part, recursive: true);
            return measured;
        }

        async Task AloneAsync(string part, Func<KonsulCluster, Task> measure, int servers = IStoreCluster.Servers, string? bin = null)
        {
            await using var konsul = await KonsulCluster.StartAsync(bin ?? options.KonsulBin, part, requests, time, cancel, servers);
            try
            {
                await measure(konsul);
            }
            catch (Exception e) when (BenchException.IsExpected(e))
            {
                throw new BenchException($"{e.Message}\n{konsul.Printed()}");
            }
        }

        async Task PartAsync(string name, Func<string, Task> measure)
        {
            if (!options.Parts.Contains(name))
            {
                return;
            }

            var own = Path.Combine(folder, name);
            Directory.CreateDirectory(own);
            try
            {
                await measure(own);
            }
            catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
            {
                failed.Add($"{name}: {e.Message.Trim()}");
                await output.WriteLineAsync($"{name} FAILED: {e.Message.Trim()}", cancel);
            }
        }
    }
}
