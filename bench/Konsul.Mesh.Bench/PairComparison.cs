using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Verification;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench;

/// <summary>
/// Measures the loads of one topology. All pairs run at once and idle while another is measured. A round sends the load through one
/// pair right after the other, in reverse order every second time, because the speed of a shared machine changes within a minute.
/// </summary>
/// <param name="report">Receives the results. A pair that fails a check or a request is listed as failed instead.</param>
internal sealed class PairComparison(BenchOptions options, PairSetup setup, BenchReport report, TextWriter output) : IAsyncDisposable
{
    private readonly List<ProxyPair> _started = [];
    private readonly List<ProxyPair> _verified = [];

    public async Task RunAsync(IReadOnlyList<Workload> loads, CancellationToken cancel)
    {
        foreach (var name in options.Pairs.Where(pair => loads.Any(load => options.Measures(pair, load))))
        {
            if (PairStarter.WhyNot(name, setup.Topology, options) is { } reason)
            {
                report.Skipped.Add($"{Label(name)}: {reason}");
            }
            else
            {
                await report.TryAsync(Label(name), () => StartAsync(name, cancel), output, cancel);
            }
        }

        foreach (var load in loads)
        {
            await CompareAsync(load, cancel);
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_started.Select(pair => pair.DisposeAsync().AsTask()));

    private string Label(string pair) => setup.Topology == Topology.Http ? pair : $"{pair}, {setup.Topology.ToString().ToLowerInvariant()}";

    private async Task StartAsync(string name, CancellationToken cancel)
    {
        var pair = await PairStarter.StartAsync(name, options, setup, cancel);
        _started.Add(pair);
        var findings = await new PairVerifier(setup.Time).VerifyAsync(pair, setup.Certificates.LoadServer, cancel);
        report.Pairs.Add(new ReportPair(Label(name), pair.HopProtocol, pair.Settings, findings));
        _verified.Add(pair);
    }

    private async Task CompareAsync(Workload load, CancellationToken cancel)
    {
        var (rounds, duration) = load.IsBrief
            ? ((options.Rounds + 1) / 2, TimeSpan.FromSeconds(Math.Ceiling(options.Duration.TotalSeconds / 2)))
            : (options.Rounds, options.Duration);
        var pairs = _verified.Where(pair => options.Measures(pair.Name, load)).ToList();
        var samples = pairs.ToDictionary(pair => pair.Name, _ => new List<Sample>());
        await EachAsync(pairs, pair => load.VerifyAsync(pair, cancel));

        // Opens the connections between the proxies. Stock YARP also has to be compiled.
        await EachAsync(pairs, pair => SampleAsync(pair, load, pair is YarpPair ? 5 * options.Warmup : options.Warmup, cancel));
        for (var round = 0; round < rounds; round++)
        {
            await EachAsync(round % 2 == 0 ? pairs : Enumerable.Reverse(pairs), async pair =>
            {
                var sample = await SampleAsync(pair, load, duration, cancel);
                samples[pair.Name].Add(sample);
                await output.WriteLineAsync($"{load.Name,-12} round {round + 1}  {pair.Name,-15} {Describe(sample)}");
            });
        }

        var reference = RowBuilder.ReferenceOf(pairs.ToDictionary(pair => pair.Name, pair => samples[pair.Name]));
        report.Rows.AddRange(pairs.Select(pair => RowBuilder.Build(load.Name, pair.Name, samples[pair.Name], reference)));
        if (options.ProfileFolder.Length > 0)
        {
            await EachAsync(pairs, pair => ProfileAsync(pair, load, Spread.Of(samples[pair.Name].Select(s => s.CpuPerRequest)), cancel));
        }

        async Task EachAsync(IEnumerable<ProxyPair> order, Func<ProxyPair, Task> work)
        {
            foreach (var pair in order.ToArray())
            {
                if (!await report.TryAsync($"{pair.Name}, {load.Name}", () => work(pair), output, cancel))
                {
                    pairs.Remove(pair);
                }
            }
        }
    }

    /// <summary>
    /// An HAProxy 2.6 pair occasionally closes all its client connections during large uploads. Repeating its sample keeps the reference
    /// in the table. Other pairs get no second attempt.
    /// </summary>
    private async Task<Sample> SampleAsync(ProxyPair pair, Workload load, TimeSpan duration, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await PairMeter.MeasureAsync(pair, load, duration, setup.Folder, setup.Time, cancel);
            }
            catch (Exception e) when (BenchException.IsExpected(e) && pair is HaProxyPair && attempt < 3)
            {
                report.Skipped.Add($"{pair.Name}, {load.Name}: a sample with failed requests, which was repeated");
            }
        }
    }

    /// <summary>Profiles a run of its own, so that sampling does not add to the measured cost.</summary>
    private async Task ProfileAsync(ProxyPair pair, Workload load, Spread cpu, CancellationToken cancel)
    {
        var path = Path.Combine(Directory.CreateDirectory(options.ProfileFolder).FullName, $"{load.Name}-{pair.Name}.data");
        await Task.WhenAll(
            SampleAsync(pair, load, options.Duration + TimeSpan.FromSeconds(1), cancel),
            PairProfiler.RecordAsync(pair, options.Duration, path, cancel));
        await output.WriteLineAsync($"\n{await PairProfiler.SummarizeAsync(pair, path, cpu.Median, cancel)}", cancel);
    }

    private static string Describe(Sample s) =>
        $"{s.RequestsPerSecond,6:0} req/s {s.CpuPerRequest,6:0.0} us CPU ({s.Outbound.CpuPerRequest:0.0} + {s.Inbound.CpuPerRequest:0.0})"
        + $"  p50 {s.P50,5:0}  p99 {s.P99,5:0} us" + (s.Outbound.Paths is null ? "" : $"  fast {s.Outbound.Paths} + {s.Inbound.Paths}");
}
