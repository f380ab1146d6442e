using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>One upstream with very many instances: what they cost a sidecar, and what a change of one costs, beside an upstream with few.</summary>
internal static class EndpointFigures
{
    private const int Few = 10;
    private const int Changes = 500;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var many = run.Options.Instances;
        await run.Server.RegisterAsync("web", "web", FreePorts.Next(), [("big", FreePorts.Next())], cancel);
        var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, "web", run.Server, ["--sidecar-for", "web"], run.Time, cancel);
        await using var process = sidecar.Process;
        var view = new ClusterView(sidecar, "big.default.dc1", run.Time);
        await AddAsync(run.Server, 0, Few, cancel);
        await view.HasAsync(Few, cancel);
        var few = await ChangesAsync(run, sidecar, view, Few, cancel);

        var (bytes, cpu, started) = (ProcStat.PrivateBytes(process.Id), ProcStat.CpuMicroseconds(process.Id), run.Time.GetTimestamp());
        await AddAsync(run.Server, Few, many - Few, cancel);
        var registered = run.Time.GetElapsedTime(started);
        await view.HasAsync(many, cancel);
        var known = run.Time.GetElapsedTime(started);
        cpu = ProcStat.CpuMicroseconds(process.Id) - cpu;
        await Task.Delay(TimeSpan.FromSeconds(5), run.Time, cancel);
        bytes = ProcStat.PrivateBytes(process.Id) - bytes;
        var all = await ChangesAsync(run, sidecar, view, many, cancel);

        var text = many.ToString("N0", CultureInfo.InvariantCulture);
        return
        [
            Row($"{text} instances of one upstream: last registration to sidecar in sync", "ms", [(known - registered).TotalMilliseconds]),
            Row("sidecar CPU per registered endpoint", "us", [cpu / many]),
            Row("sidecar private memory per endpoint", "B", [bytes / (double)many]),
            Row($"propagation of one change, {Few} endpoints", "ms", few.Effect),
            Row($"propagation of one change, {text} endpoints", "ms", all.Effect),
            Row($"sidecar CPU per change, {Few} endpoints", "us", [few.Cpu]),
            Row($"sidecar CPU per change, {text} endpoints", "us", [all.Cpu]),
        ];

        static FigureRow Row(string name, string unit, IEnumerable<double> values) => new(name, unit, Spread.Of(values), null);
    }

    /// <summary>Removes and adds one instance, waiting for each change to apply; then repeats without waiting, to measure CPU.</summary>
    private static async Task<(IReadOnlyList<double> Effect, double Cpu)> ChangesAsync(PartRun run, KonsulSidecar sidecar, ClusterView view, int count, CancellationToken cancel)
    {
        List<double> effect = [];
        for (var i = 0; i < run.Options.Changes; i++)
        {
            var started = run.Time.GetTimestamp();
            await PutAsync(run.Server, 0, passing: i % 2 == 1, cancel);
            await view.HasAsync(i % 2 == 1 ? count : count - 1, cancel);
            effect.Add(run.Time.GetElapsedTime(started).TotalMilliseconds);
        }

        await PutAsync(run.Server, 0, passing: true, cancel);
        await view.HasAsync(count, cancel);
        await ChangeAsync(); // what is new to the sidecar is compiled for some seconds
        var cpu = ProcStat.CpuMicroseconds(sidecar.Process.Id);
        await ChangeAsync();
        return (effect, (ProcStat.CpuMicroseconds(sidecar.Process.Id) - cpu) / Changes);

        async Task ChangeAsync()
        {
            for (var i = 0; i < Changes; i++)
            {
                await PutAsync(run.Server, 0, passing: i % 2 == 1, cancel);
                await Task.Delay(TimeSpan.FromMilliseconds(10), run.Time, cancel); // else several would come as one
            }
        }
    }

    private static Task AddAsync(KonsulServer server, int from, int count, CancellationToken cancel) => Parallel.ForEachAsync(
        Enumerable.Range(from, count), new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = cancel },
        async (i, token) => await PutAsync(server, i, passing: true, token));

    private static Task PutAsync(KonsulServer server, int instance, bool passing, CancellationToken cancel)
    {
        var address = string.Create(CultureInfo.InvariantCulture, $"127.{1 + (instance >> 16)}.{(instance >> 8) & 255}.{instance & 255}");
        return server.PutAsync("catalog/register", new JsonObject
        {
            ["Node"] = $"node-{instance}",
            ["Address"] = address,
            ["Service"] = new JsonObject
            {
                ["ID"] = $"big-{instance}",
                ["Service"] = "big-sidecar-proxy",
                ["Kind"] = "connect-proxy",
                ["Port"] = 21000,
                ["Proxy"] = new JsonObject { ["DestinationServiceName"] = "big" },
            },
            ["Check"] = new JsonObject { ["CheckID"] = "alive", ["Name"] = "alive", ["ServiceID"] = $"big-{instance}", ["Status"] = passing ? "passing" : "critical" },
        }, cancel);
    }
}
