using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Measures a small difference in CPU per request between a pair without a feature and one with it.</summary>
internal static class PairOverhead
{
    private const int RoundsPerStart = 10;

    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(1);

    /// <summary>A pair's CPU is read around the whole round, since it exports and reports in the other's turn too.</summary>
    public static async Task<List<(double, double)>> AlternateAsync(
        KonsulPair[] pairs, Workload load, PartRun run, CancellationToken cancel)
    {
        foreach (var pair in pairs)
        {
            await Http.WaitForAsync(pair.Outbound, pair.Address(Body.Small), TimeSpan.FromSeconds(15), run.Time, cancel);
        }

        List<(double, double)> rounds = [];
        for (var round = 0; round <= RoundsPerStart; round++)
        {
            var (cpu, requests) = (Array.ConvertAll(pairs, pair => pair.CpuMicroseconds()), new long[2]);
            foreach (var i in new[] { round % 2, 1 - (round % 2) })
            {
                requests[i] = (await load.RunAsync(pairs[i], Sample, run.Folder, run.Time, cancel)).Requests;
            }

            rounds.Add(((pairs[0].CpuMicroseconds() - cpu[0]) / requests[0], (pairs[1].CpuMicroseconds() - cpu[1]) / requests[1]));
        }

        // The first one is the warm-up.
        return rounds[1..];
    }

    /// <summary>The geometric mean of the rounds' ratios, in percent above 1, with Student's t interval.</summary>
    public static Spread Of(List<(double Off, double On)> rounds)
    {
        var logs = rounds.ConvertAll(r => Math.Log(r.On / r.Off));
        var (mean, freedom) = (logs.Average(), logs.Count - 1);
        var error = Math.Sqrt(logs.Sum(x => (x - mean) * (x - mean)) / freedom / logs.Count);

        // Within 1% of the 97.5th percentile of t from 9 degrees of freedom on.
        var margin = (1.96 + (2.6 / freedom)) * error;
        return new Spread(Percent(mean), Percent(mean - margin), Percent(mean + margin));

        static double Percent(double log) => 100 * (Math.Exp(log) - 1);
    }
}
