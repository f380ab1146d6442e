using Konsul.Mesh.Bench.Control;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// The p99 of steady clients while their neighbors cancel, reconnect, stall, idle and flood. In the baseline the neighbors do the same to a
/// second mesh on this machine, so that the CPU that they take cancels out and only what the two share remains.
/// </summary>
internal static class NeighborFigures
{
    private static readonly string[] Lanes = ["fast", "pipeline"];

    public static IEnumerable<Part> Parts => Enum.GetValues<NeighborRoute>()
        .Select(route => new Part($"neighbors-{route}".ToLowerInvariant(), [], (run, cancel) => RunAsync(run, route, cancel))
        {
            OwnLimits = ProxyLimits.Default.ToString(),
        });

    private static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, NeighborRoute route, CancellationToken cancel)
    {
        List<FigureRow> rows = [];
        foreach (var lane in Lanes)
        {
            await using var shared = await NeighborMesh.StartAsync(route, lane);
            await using var separate = await NeighborMesh.StartAsync(route, lane);
            await using var bystanders = new Bystanders(shared.Ports);
            await MeasureAsync(bystanders, () => DisturbAsync(separate, seed: 0, cancel));

            List<(double Quiet, double Baseline, double Beside)> rounds = [];
            for (var seed = 1; seed <= run.Options.Rounds; seed++)
            {
                rounds.Add((
                    await MeasureAsync(bystanders, () => Task.Delay(run.Options.Duration, run.Time, cancel)),
                    await MeasureAsync(bystanders, () => DisturbAsync(separate, seed, cancel)),
                    await MeasureAsync(bystanders, () => DisturbAsync(shared, seed, cancel))));
            }

            var name = $"{route}, {lane}: bystanders' p99";
            rows.Add(new($"{name} without neighbors", "ms", Spread.Of([.. rounds.Select(r => r.Quiet)]), null));
            rows.Add(new($"{name} with neighbors on another mesh (baseline)", "ms", Spread.Of([.. rounds.Select(r => r.Baseline)]), null));
            rows.Add(new($"{name} relative to baseline", "", Spread.Of([.. rounds.Select(r => r.Beside / r.Baseline)]), "<= 2"));
        }

        return rows;
    }

    private static async Task DisturbAsync(NeighborMesh mesh, int seed, CancellationToken cancel)
    {
        foreach (var (_, runAsync) in new NeighborClients(mesh.Ports, seed, cancel).Behaviors())
        {
            await runAsync();
        }
    }

    /// <returns>The p99 in milliseconds.</returns>
    private static async Task<double> MeasureAsync(Bystanders bystanders, Func<Task> meanwhile)
    {
        await meanwhile();
        await bystanders.NextCallsAsync();
        if (bystanders.Failures.Count > 0)
        {
            throw new BenchException($"bystanders failed: {string.Join("; ", bystanders.Failures)}");
        }

        var latencies = new Latencies();
        foreach (var latency in bystanders.TakeLatencies())
        {
            latencies.Add(latency);
        }

        return latencies.Percentile(99);
    }
}
