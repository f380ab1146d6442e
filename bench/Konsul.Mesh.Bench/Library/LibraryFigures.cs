using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Library;

/// <summary>
/// The cost of the library, a sidecar pair and an HAProxy pair between two .NET apps, relative to the same apps with mTLS of their own. CPU
/// counts every process but the Konsul server. The setups take turns, and each comparison is made within one round.
/// </summary>
internal static class LibraryFigures
{
    private const double GrpcGoal = 1.3;

    public static readonly IReadOnlyList<Part> Parts = [PartOf("http"), PartOf("grpc")];

    private static readonly AppLoad[] Loads = [AppLoad.Light, AppLoad.Serial, AppLoad.Busy];

    private static readonly Metric Cpu = new("CPU per call", sample => sample.Cpu);
    private static readonly Metric Latency = new("p50", sample => sample.P50);

    /// <summary>The library's highest ratios for HTTP. They are what it has reached, and must not grow.</summary>
    private static readonly Dictionary<(AppLoad, Metric), double> HttpGoals = new()
    {
        [(AppLoad.Light, Cpu)] = 1.03,
        [(AppLoad.Light, Latency)] = 1.37,
        [(AppLoad.Serial, Cpu)] = 1.52,
        [(AppLoad.Serial, Latency)] = 1.52,
        [(AppLoad.Busy, Cpu)] = 0.70,
        [(AppLoad.Busy, Latency)] = 0.73,
    };

    private static Part PartOf(string protocol) => new(protocol, ["openssl", "haproxy"], (run, cancel) => RunAsync(protocol, run, cancel));

    private static async Task<IReadOnlyList<FigureRow>> RunAsync(string protocol, PartRun run, CancellationToken cancel)
    {
        var certificates = await MeshCertificates.CreateAsync(Path.Combine(run.Folder, "certificates"), cancel);
        await using var direct = new AppPair("direct", protocol, run, certificates);
        await using var library = new AppPair("library", protocol, run, certificates);
        await using var sidecars = new AppPair("sidecars", protocol, run, certificates);
        await using var haproxy = new AppPair("haproxy", protocol, run, certificates);
        await direct.StartDirectAsync(cancel);
        await library.StartLibraryAsync(cancel);
        await sidecars.StartSidecarsAsync(cancel);
        await haproxy.StartHaProxyAsync(cancel);
        AppPair[] pairs = [direct, library, sidecars, haproxy];
        foreach (var pair in pairs)
        {
            await WarmUpAsync(pair, run.Options.Warmup, cancel);
        }

        List<FigureRow> rows = [];
        foreach (var load in Loads)
        {
            var samples = await SampleAsync(pairs, load, run.Options, cancel);
            foreach (var metric in new[] { Cpu, Latency })
            {
                var goal = protocol == "grpc" ? GrpcGoal : HttpGoals[(load, metric)];
                rows.AddRange(CostRows($"{protocol}, {load.Name}, {metric.Name}", metric, goal, pairs, samples));
            }
        }

        var baseline = await direct.PrivateBytesAsync(cancel);
        rows.Add(new($"{protocol}, private memory per app, direct mTLS", "MB", Spread.Of([baseline.All / 1e6]), null));
        foreach (var pair in pairs.Skip(1))
        {
            var bytes = await pair.PrivateBytesAsync(cancel);
            var added = Spread.Of([(bytes.All - baseline.All) / 1e6]);
            var compiled = Spread.Of([(bytes.Compiled - baseline.Compiled) / 1e6]);
            rows.Add(new($"{protocol}, added private memory per app, {pair.Name}", "MB", added, null));
            rows.Add(new($"{protocol}, of that the JIT's code and types, {pair.Name}", "MB", compiled, null));
        }

        return rows;
    }

    /// <summary>In slices, because the JIT compiles the hot methods again twice, in the background.</summary>
    private static async Task WarmUpAsync(AppPair pair, TimeSpan duration, CancellationToken cancel)
    {
        for (var second = 0; second < duration.TotalSeconds; second++)
        {
            await pair.CallAsync(second % 2 == 0 ? AppLoad.Serial : AppLoad.Busy, TimeSpan.FromSeconds(1), cancel);
        }
    }

    private static async Task<Dictionary<AppPair, List<Sample>>> SampleAsync(
        AppPair[] pairs, AppLoad load, BenchOptions options, CancellationToken cancel)
    {
        var samples = pairs.ToDictionary(pair => pair, _ => new List<Sample>());
        for (var round = 0; round < options.Rounds; round++)
        {
            for (var turn = 0; turn < pairs.Length; turn++)
            {
                var pair = pairs[(round + turn) % pairs.Length];
                var before = pair.CpuMicroseconds;
                var (calls, p50, _) = await pair.CallAsync(load, options.Duration, cancel);
                samples[pair].Add(new Sample((pair.CpuMicroseconds - before) / calls, p50));
            }
        }

        return samples;
    }

    /// <param name="pairs">Direct first, and the library second.</param>
    private static IEnumerable<FigureRow> CostRows(
        string figure, Metric metric, double goal, AppPair[] pairs, Dictionary<AppPair, List<Sample>> samples)
    {
        var direct = samples[pairs[0]].Select(metric.Read).ToArray();
        yield return new($"{figure}, direct mTLS", "us", Spread.Of(direct), null);
        foreach (var pair in pairs.Skip(1))
        {
            var measured = samples[pair].Select(metric.Read).ToArray();
            var ratios = Spread.Of(measured.Zip(direct, (cost, baseline) => cost / baseline));
            var added = Spread.Of(measured.Zip(direct, (cost, baseline) => cost - baseline));
            var wanted = pair == pairs[1] ? FormattableString.Invariant($"at most {goal}") : null;
            yield return new($"{figure}, {pair.Name}", "x direct", ratios, wanted);
            yield return new($"{figure}, added by {pair.Name}", "us", added, null);
        }
    }

    private sealed record Metric(string Name, Func<Sample, double> Read);

    /// <summary>Microseconds.</summary>
    private sealed record Sample(double Cpu, double P50);
}
