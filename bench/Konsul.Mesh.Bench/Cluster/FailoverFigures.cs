using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>How long writes wait when the leader goes, by kill -9 and by SIGTERM, and whether one fails.</summary>
internal sealed class FailoverFigures(BenchOptions options, KonsulCluster cluster, TimeProvider time, TextWriter output)
{
    private static readonly TimeSpan Before = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan After = TimeSpan.FromMilliseconds(1500);

    public async Task<IReadOnlyList<FigureRow>> RunAsync(CancellationToken cancel)
    {
        await WarmUpAsync(cancel);
        var figures = new List<FigureRow>();
        foreach (var signal in options.Signals)
        {
            var wanted = signal == "TERM" ? "< 50 ms" : "p99 < 800 ms";
            var (elsewhere, there, phases) = (new List<WriteWatch>(), new List<WriteWatch>(), new List<string>());
            for (var i = 0; i < options.Kills; i++)
            {
                var leader = await cluster.LeaderAsync(cancel);
                using var far = new WriteWatch(cluster, (leader + 1) % IStoreCluster.Servers, time);
                using var near = new WriteWatch(cluster, leader, time);
                var (at, next) = await EndAsync(leader, signal, far, near, cancel);
                phases.Add(FormattableString.Invariant($"{far.LongestGap.TotalMilliseconds:0}@{Since(at, far.LongestGapAt):0} {leader}>{next}"));
                elsewhere.Add(far);
                there.Add(near);
            }

            await output.WriteLineAsync(
                $"SIG{signal}, write gaps (ms@start after the signal, old>new leader): {string.Join(", ", phases)}", cancel);
            figures.AddRange(Rows($"SIG{signal} to the leader, client on a follower", elsewhere, wanted, "0"));
            figures.AddRange(Rows($"SIG{signal} to the leader, client on the leader", there, null, signal == "TERM" ? "0" : null));
        }

        foreach (var figure in figures)
        {
            await output.WriteLineAsync(figure.ToString(), cancel);
        }

        return figures;
    }

    /// <summary>The client is compiled while it runs, on the servers' cores; that would count as their gaps.</summary>
    private async Task WarmUpAsync(CancellationToken cancel)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var watches = Enumerable.Range(0, IStoreCluster.Servers).Select(s => new WriteWatch(cluster, s, time)).ToList();
        var writers = Task.WhenAll(watches.Select(w => w.RunAsync(enough.Token)));
        await Task.Delay(options.KonsulWarmup, time, cancel);
        await enough.CancelAsync();
        await writers;
        watches.ForEach(w => w.Dispose());
    }

    private double Since(long from, long to) => 1000.0 * (to - from) / time.TimestampFrequency;

    /// <returns>When the signal was sent, and the next leader.</returns>
    private async Task<(long At, int Next)> EndAsync(int leader, string signal, WriteWatch far, WriteWatch near, CancellationToken cancel)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var writers = Task.WhenAll(far.RunAsync(enough.Token), near.RunAsync(enough.Token));
        await Task.Delay(Before, time, cancel);
        far.CountFromNow();
        near.CountFromNow();
        var at = time.GetTimestamp();
        await cluster.EndAsync(leader, signal == "TERM" ? Signal.Terminate : Signal.Kill);
        await Task.Delay(After, time, cancel);
        await enough.CancelAsync();
        await writers;
        var next = await cluster.LeaderAsync(cancel);
        cluster.Start(leader);
        await cluster.ReadyAsync(leader, cancel);
        await Task.Delay(Before, time, cancel);
        return (at, next);
    }

    private static IEnumerable<FigureRow> Rows(string name, List<WriteWatch> watches, string? wantedGap, string? wantedErrors)
    {
        var gaps = watches.Select(w => w.LongestGap.TotalMilliseconds).Order().ToArray();
        yield return new FigureRow($"{name}: longest gap between writes", "ms", Spread.Of(gaps), wantedGap);
        yield return new FigureRow(
            $"{name}: longest gap, p99 of the runs", "ms", Spread.Of([gaps[(int)Math.Ceiling(0.99 * gaps.Length) - 1]]), wantedGap);
        yield return Count("rejected writes", w => w.Refused, wantedErrors);
        yield return Count("writes aborted without a response", w => w.CutOff, wantedErrors);
        yield return Count("refused connections (nothing sent)", w => w.TurnedAway, null);

        FigureRow Count(string what, Func<WriteWatch, int> count, string? wanted) =>
            new($"{name}: {what}, total of {gaps.Length} runs", "", Spread.Of([watches.Sum(count)]), wanted);
    }
}
