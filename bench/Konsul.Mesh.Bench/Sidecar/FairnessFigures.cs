using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>The impact of a 10 GB stream on small requests on the same link, at 1,000 per second and at 1,000 concurrent.</summary>
/// <remarks>The control is the same requests through the idle HAProxy pair, which share only the machine with the stream.</remarks>
internal static class FairnessFigures
{
    private const long Size = 10_000_000_000;
    private const int Requests = 1000;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var (options, small) = (pairs.Run.Options, pairs.Konsul.Address(Body.Small));
        List<(string Name, string Unit, double Value)> samples = [];

        // Into the page cache, else the app is what makes small requests wait.
        await StreamFigures.FetchAsync(pairs, pairs.App.Port, Size, cancel);

        // Before any crowd, because closing its connections and collecting their garbage would raise the baseline.
        await LatencyFigures.AskAsync(pairs, small.Port, Requests, options.Duration, cancel);
        var alone = await LatencyFigures.AskAsync(pairs, small.Port, Requests, options.Duration, cancel);
        var controlAlone = pairs.Peer is null ? default : await AskControlAsync();
        await CrowdAsync();
        for (var round = 0; round < options.Rounds; round++)
        {
            var crowdAlone = await CrowdAsync();
            var stream = StreamFigures.FetchAsync(pairs, small.Port, Size, cancel);
            var crowd = await CrowdAsync();
            var controlBeside = pairs.Peer is null ? default : await AskControlAsync();
            var beside = await PacedLoad.RunAsync(small, Requests, stream, pairs.Run.Time);
            samples.Add(("bulk stream", "MB/s", await stream));
            Add("1,000 concurrent requests, p99", crowdAlone, crowd);
            Add("1,000 requests/s, p50", alone.P50, beside.Percentile(50));
            Add("1,000 requests/s, p99", alone.P99, beside.Percentile(99));
            if (pairs.Peer is not null)
            {
                Add("control, 1,000 requests/s through another pair, p99", controlAlone.P99, controlBeside.P99);
            }
        }

        return [.. samples.GroupBy(s => (s.Name, s.Unit), s => s.Value).Select(g => new FigureRow(g.Key.Name, g.Key.Unit, Spread.Of(g), null))];

        Task<(double P50, double P99)> AskControlAsync() =>
            LatencyFigures.AskAsync(pairs, pairs.Peer!.OutboundPort, Requests, options.Duration, cancel);

        async Task<double> CrowdAsync()
        {
            // With the stream they fill one link. The first second opens the connections to the app.
            await Wrk.RunAsync(small, Requests - 1, TimeSpan.FromSeconds(1), cancel);
            return (await Wrk.RunAsync(small, Requests - 1, options.Duration, cancel)).P99 / 1000;
        }

        void Add(string name, double alone, double beside) =>
            samples.AddRange(($"{name}, baseline", "ms", alone), ($"{name}, with a bulk stream", "ms", beside),
                ($"{name}, ratio to baseline", "times", beside / alone));
    }
}
