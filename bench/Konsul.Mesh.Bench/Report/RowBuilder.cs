using Konsul.Mesh.Bench.Load;

namespace Konsul.Mesh.Bench.Report;

internal static class RowBuilder
{
    public const string Reference = "haproxy-tuned";

    public static IReadOnlyList<ReportRow> Build(
        IReadOnlyList<LoadShape> loads, IReadOnlyList<string> pairs, IReadOnlyDictionary<(string Pair, string Load), List<Sample>> samples) =>
        [.. loads.SelectMany(load => pairs.Select(pair => Row(load.Name, pair, pairs, samples)))];

    private static ReportRow Row(string load, string pair, IReadOnlyList<string> pairs, IReadOnlyDictionary<(string Pair, string Load), List<Sample>> samples)
    {
        var own = samples[(pair, load)];
        var cpu = Spread.Of(own.Select(s => s.CpuPerRequest));
        var rate = Spread.Of(own.Select(s => s.RequestsPerSecond));
        return new ReportRow(
            load, pair, rate, cpu, Spread.Of(own.Select(s => s.P50)), Spread.Of(own.Select(s => s.P99)),
            Spread.Of(own.Select(s => s.OutboundBytes)), Spread.Of(own.Select(s => s.InboundBytes)),
            Ratio(s => s.CpuPerRequest), Ratio(s => s.RequestsPerSecond), Ratio(s => s.P99));

        Spread? Ratio(Func<Sample, double> of) => pairs.Contains(Reference) ? Spread.Of(own.Zip(samples[(Reference, load)], (a, b) => of(a) / of(b))) : null;
    }
}
