using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench.Report;

internal static class RowBuilder
{
    private static readonly string[] References = ["haproxy-tuned", "haproxy3-tuned"];

    /// <summary>The samples of the tuned HAProxy that took less CPU; null if neither was measured.</summary>
    /// <param name="samples">By the names of the pairs that completed every round.</param>
    public static List<Sample>? ReferenceOf(IReadOnlyDictionary<string, List<Sample>> samples) => References
        .Where(samples.ContainsKey)
        .Select(name => samples[name])
        .MinBy(rounds => Spread.Of(rounds.Select(s => s.CpuPerRequest)).Median);

    /// <param name="reference">From <see cref="ReferenceOf"/>.</param>
    public static ReportRow Build(string load, string pair, List<Sample> own, List<Sample>? reference)
    {
        return new ReportRow(
            load, pair, Of(s => s.RequestsPerSecond), Of(s => s.CpuPerRequest), Of(s => s.P50), Of(s => s.P99),
            Of(s => s.Outbound.Bytes), Of(s => s.Inbound.Bytes),
            Ratio(s => s.CpuPerRequest), Ratio(s => s.RequestsPerSecond), Ratio(s => s.P99), Ratio(s => s.Outbound.CpuPerRequest),
            Paths(s => s.Outbound), Paths(s => s.Inbound));

        Spread Of(Func<Sample, double> value) => Spread.Of(own.Select(value));

        Spread? Ratio(Func<Sample, double> value) =>
            reference is null ? null : Spread.Of(own.Zip(reference, (a, b) => value(a) / value(b)));

        PathReport? Paths(Func<Sample, ProxySample> side) => own.Select(s => side(s).Paths).OfType<PathCounters>().ToArray() is [_, ..] all
            ? new PathReport(Spread.Of(all.Select(p => p.FastPercent)), PathCounters.Sum(all))
            : null;
    }
}
