using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Library;

/// <summary>
/// The cost of the library, a sidecar pair and an HAProxy pair between two .NET apps, relative to the same apps with mTLS of their own. CPU
/// counts every process but the Konsul server. The setups take turns, and each ratio is formed within one round.
/// </summary>
internal static class LibraryFigures
{
    public static readonly IReadOnlyList<Part> Parts = [PartOf("http"), PartOf("grpc")];

    /// <summary>One caller shows the latency of an idle service, and many the cost of a busy one.</summary>
    private static readonly int[] Callers = [1, 32];

    private static readonly (string Name, Func<Sample, double> Read)[] Metrics =
        [("CPU per call", sample => sample.Cpu), ("p50", sample => sample.P50)];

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
        foreach (var callers in Callers)
        {
            var samples = await SampleAsync(pairs, callers, run.Options, cancel);
            rows.AddRange(RatioRows($"{protocol}, {callers} at once", pairs, samples));
        }

        var baseline = await direct.PrivateBytesAsync(cancel);
        rows.Add(new($"{protocol}, private memory per app, direct mTLS", "MB", Spread.Of([baseline.All / 1e6]), null));
        foreach (var pair in pairs.Skip(1))
        {
            var bytes = await pair.PrivateBytesAsync(cancel);
            var added = Spread.Of([(bytes.All - baseline.All) / 1e6]);
            var compiled = Spread.Of([(bytes.Compiled - baseline.Compiled) / 1e6]);
            rows.Add(new($"{protocol}, added private memory per app, {pair.Name}", "MB", added, pair == library ? "at most 12" : null));
            rows.Add(new($"{protocol}, of that the JIT's code and types, {pair.Name}", "MB", compiled, null));
        }

        return rows;
    }

    /// <summary>In slices, because the JIT compiles the hot methods again twice, in the background.</summary>
    private static async Task WarmUpAsync(AppPair pair, TimeSpan duration, CancellationToken cancel)
    {
        for (var second = 0; second < duration.TotalSeconds; second++)
        {
            await pair.CallAsync(Callers[second % Callers.Length], TimeSpan.FromSeconds(1), cancel);
        }
    }

    private static async Task<Dictionary<AppPair, List<Sample>>> SampleAsync(
        AppPair[] pairs, int callers, BenchOptions options, CancellationToken cancel)
    {
        var samples = pairs.ToDictionary(pair => pair, _ => new List<Sample>());
        for (var round = 0; round < options.Rounds; round++)
        {
            for (var turn = 0; turn < pairs.Length; turn++)
            {
                var pair = pairs[(round + turn) % pairs.Length];
                var before = pair.CpuMicroseconds;
                var (calls, p50, _) = await pair.CallAsync(callers, options.Duration, cancel);
                samples[pair].Add(new Sample((pair.CpuMicroseconds - before) / calls, p50));
            }
        }

        return samples;
    }

    /// <param name="pairs">Direct first, and the library second.</param>
    private static IEnumerable<FigureRow> RatioRows(string load, AppPair[] pairs, Dictionary<AppPair, List<Sample>> samples)
    {
        var direct = samples[pairs[0]];
        foreach (var (metric, read) in Metrics)
        {
            yield return new($"{load}, {metric}, direct mTLS", "us", Spread.Of(direct.Select(read)), null);
            foreach (var pair in pairs.Skip(1))
            {
                var ratios = Spread.Of(samples[pair].Zip(direct, (sample, baseline) => read(sample) / read(baseline)));
                yield return new($"{load}, {metric}, {pair.Name}", "x direct", ratios, pair == pairs[1] ? "at most 1.1" : null);
            }
        }
    }

    /// <summary>Microseconds.</summary>
    private sealed record Sample(double Cpu, double P50);
}
