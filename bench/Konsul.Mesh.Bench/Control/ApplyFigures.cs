using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Traffic;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The server's CPU for <c>konsulctl config apply</c> of a mesh that fits into one write, and of one that does not.</summary>
internal static class ApplyFigures
{
    private const int WarmupRounds = 2;
    private const int Rounds = 5;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        List<(double Small, double Large)> rounds = [];
        for (var round = 0; round < WarmupRounds + Rounds; round++)
            rounds.Add((await CpuPerServiceAsync(MeshSizes.Small, round), await CpuPerServiceAsync(MeshSizes.Large, round)));
        return [.. MeshSizes.Compare("server CPU per service of config apply", rounds[WarmupRounds..])];

        async Task<double> CpuPerServiceAsync(int services, int round)
        {
            var before = ProcStat.CpuMicroseconds(run.Server.Pid);
            await ApplyAsync(run, run.Server, services, release: $"{services}-{round}", cancel);
            return (ProcStat.CpuMicroseconds(run.Server.Pid) - before) / 1000 / services;
        }
    }

    /// <summary>Writes two entries for each service.</summary>
    /// <param name="release">Each new one changes every entry.</param>
    public static async Task ApplyAsync(PartRun run, KonsulServer server, int services, string release, CancellationToken cancel)
    {
        var documents = Enumerable.Range(0, services).Select(SimulatedTraffic.NameOf).SelectMany(service => new[]
        {
            $"Kind: service-defaults\nName: {service}\nProtocol: http\nMeta: {{release: r{release}}}\n",
            $"Kind: service-resolver\nName: {service}\nConnectTimeout: 3s\nMeta: {{release: r{release}}}\n",
        });
        var file = Path.Combine(run.Folder, "entries.yaml");
        await File.WriteAllTextAsync(file, string.Join("---\n", documents), cancel);

        string[] arguments = ["--address", server.Api.GetLeftPart(UriPartial.Authority), "--timeout", "5m", "config", "apply", file];
        var result = await Tool.RunAsync(Path.Combine(run.Options.KonsulBin, "konsulctl"), arguments, TimeSpan.FromMinutes(5), cancel);
        if (result.ExitCode != 0 || !result.Error.Contains($"Changed {2 * services} of", StringComparison.Ordinal))
            throw new BenchException($"config apply did not change every entry: {result.Error}");
    }
}
