using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Traffic;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The server's CPU for a question about one service, in a small and a large mesh whose entries have all just changed.</summary>
internal static class OneServiceFigures
{
    private const int WarmupRounds = 4;
    private const int Rounds = 7;
    private const int RequestsPerRound = 100;

    /// <summary>In <see cref="SimulatedTraffic"/>, a tenth of the calls to svc-0005 fail.</summary>
    private static readonly Question[] Questions =
    [
        new("explain", "explain?source=svc-0001&destination=svc-0003", Expected: "svc-0003"),
        new("explain of failing calls", "explain?source=svc-0002&destination=svc-0005", Expected: "errors came from the app,"),
        new("one service's traffic", "traffic/services?service=svc-0003", Expected: "svc-0003"),
        new("one service's series", "traffic/series?service=svc-0003", Expected: "PerSecond"),
    ];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var second = await KonsulServer.StartAsync(run.Options.KonsulBin, Path.Combine(run.Folder, "large"), run.Time, cancel);
        using var small = await Mesh.FillAsync(run, run.Server, MeshSizes.Small, cancel);
        using var large = await Mesh.FillAsync(run, second, MeshSizes.Large, cancel);
        var costs = Questions.ToDictionary(question => question, _ => new List<(double Small, double Large)>());
        for (var round = 0; round < WarmupRounds + Rounds; round++)
        {
            await small.ReportAsync(cancel);
            await large.ReportAsync(cancel);
            foreach (var question in Questions)
                costs[question].Add((await small.CpuOfAsync(question, cancel), await large.CpuOfAsync(question, cancel)));
        }

        return [.. Questions.SelectMany(question => MeshSizes.Compare($"server CPU of {question.Name}", costs[question][WarmupRounds..]))];
    }

    /// <param name="Expected">A part of the right answer.</param>
    private sealed record Question(string Name, string Path, string Expected);

    private sealed class Mesh(KonsulServer server, TrafficFeeder feeder, SimulatedTraffic traffic) : IDisposable
    {
        public static async Task<Mesh> FillAsync(PartRun run, KonsulServer server, int services, CancellationToken cancel)
        {
            var traffic = new SimulatedTraffic(services);
            var feeder = await TrafficFeeder.ConnectAsync(server.Api, server.Grpc, run.Time, cancel);
            await feeder.RegisterAsync(traffic.Services, cancel);
            await feeder.ReportAsync(traffic.Services, traffic.LastHour, cancel);
            await ApplyFigures.ApplyAsync(run, server, services, release: "1", cancel);
            return new Mesh(server, feeder, traffic);
        }

        public Task ReportAsync(CancellationToken cancel) =>
            feeder.ReportAsync(traffic.Services, service => [traffic.Interval(service, seconds: 5)], cancel);

        /// <returns>Milliseconds per request.</returns>
        public async Task<double> CpuOfAsync(Question question, CancellationToken cancel)
        {
            var address = new Uri(server.Api, $"mesh/{question.Path}");
            var before = ProcStat.CpuMicroseconds(server.Pid);
            for (var i = 0; i < RequestsPerRound; i++)
            {
                var answer = await Pairs.Http.Client.GetStringAsync(address, cancel);
                if (!answer.Contains(question.Expected, StringComparison.Ordinal))
                    throw new BenchException($"{question.Name} gave a wrong answer: {answer}");
            }

            return (ProcStat.CpuMicroseconds(server.Pid) - before) / 1000 / RequestsPerRound;
        }

        public void Dispose() => feeder.Dispose();
    }
}
