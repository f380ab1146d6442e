using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Verification;

namespace Konsul.Mesh.Bench;

/// <summary>
/// All pairs run at once and idle while another is measured. Within a round each load goes through one pair right after the other, in reverse order
/// every second time: the speed of a shared machine changes within a minute, and figures that are compared should have had the same.
/// </summary>
internal sealed class PairComparison(BenchOptions options, PairSetup setup, TextWriter output) : IAsyncDisposable
{
    private readonly List<ProxyPair> _pairs = [];
    private readonly Dictionary<(string Pair, string Load), List<Sample>> _samples = [];

    /// <param name="failed">Gets a line for each pair that does not do its work; such a pair is in no table.</param>
    public async Task<(IReadOnlyList<ReportPair> Pairs, IReadOnlyList<ReportRow> Rows)> RunAsync(
        List<string> skipped, List<string> failed, CancellationToken cancel)
    {
        var described = await StartAllAsync(skipped, failed, cancel);
        foreach (var pair in _pairs.ToArray())
        {
            await OrFailAsync(pair, () => WarmUpAsync(pair, cancel), failed, cancel);
        }

        for (var round = 0; round < options.Rounds; round++)
        {
            foreach (var load in options.Loads)
            {
                foreach (var pair in (round % 2 == 0 ? _pairs : Enumerable.Reverse(_pairs)).ToArray())
                {
                    await OrFailAsync(pair, () => MeasureAsync(pair, load, round, cancel), failed, cancel);
                }
            }
        }

        var left = _pairs.Select(p => p.Name).ToArray();
        return ([.. described.Where(d => left.Contains(d.Name))], RowBuilder.Build(options.Loads, left, _samples));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var pair in _pairs)
        {
            await pair.DisposeAsync();
        }
    }

    private async Task<List<ReportPair>> StartAllAsync(List<string> skipped, List<string> failed, CancellationToken cancel)
    {
        var described = new List<ReportPair>();
        foreach (var name in options.Pairs)
        {
            if (PairStarter.WhyNot(name, options) is { } reason)
            {
                skipped.Add($"{name}: {reason}");
                await output.WriteLineAsync($"{name,-15} skipped: {reason}");
                continue;
            }

            try
            {
                _pairs.Add(await PairStarter.StartAsync(name, options, setup, cancel));
            }
            catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
            {
                await FailAsync(name, e, failed);
                continue;
            }

            await OrFailAsync(_pairs[^1], () => VerifyAsync(_pairs[^1], described, cancel), failed, cancel);
        }

        return described;
    }

    private async Task VerifyAsync(ProxyPair pair, List<ReportPair> described, CancellationToken cancel)
    {
        var findings = await new PairVerifier(setup.Time).VerifyAsync(pair, setup.Certificates.LoadServer, cancel);
        described.Add(new ReportPair(pair.Name, pair.HopProtocol, pair.Settings, findings));
        await output.WriteLineAsync($"{pair.Name,-15} {string.Join("; ", findings)}");
    }

    private async Task OrFailAsync(ProxyPair pair, Func<Task> work, List<string> failed, CancellationToken cancel)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
        {
            _pairs.Remove(pair);
            await pair.DisposeAsync();
            await FailAsync(pair.Name, e, failed);
        }
    }

    private async Task FailAsync(string name, Exception e, List<string> failed)
    {
        failed.Add($"{name}: {e.Message.Trim()}");
        await output.WriteLineAsync($"{name,-15} FAILED: {e.Message.Trim()}");
    }

    /// <summary>.NET compiles what runs often, and again what runs very often: under each load once, so that this is not taken for what a request costs.</summary>
    private async Task WarmUpAsync(ProxyPair pair, CancellationToken cancel)
    {
        foreach (var load in pair is KonsulPair or YarpPair ? options.Loads : options.Loads.Take(1))
        {
            await PairMeter.MeasureAsync(pair, load, options.Warmup, setup.Time, cancel);
        }
    }

    private async Task MeasureAsync(ProxyPair pair, LoadShape load, int round, CancellationToken cancel)
    {
        // Pools have closed their idle connections meanwhile, and handshakes are not what is measured.
        await Wrk.RunAsync(pair.Address(load.Body), load.Connections, TimeSpan.FromSeconds(1), cancel, load.Arguments);
        var sample = await PairMeter.MeasureAsync(pair, load, options.Duration, setup.Time, cancel);
        _samples.TryAdd((pair.Name, load.Name), []);
        _samples[(pair.Name, load.Name)].Add(sample);
        await output.WriteLineAsync(
            $"round {round + 1}  {pair.Name,-15} {load.Name,-10} {sample.RequestsPerSecond,8:0} req/s  {sample.CpuPerRequest,7:0.0} us CPU/req  p50 {sample.P50,6:0}  p99 {sample.P99,6:0} us");
    }
}
