using System.Globalization;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>A Konsul Mesh proxy's requests by data path, and its fast path fallbacks by reason.</summary>
internal sealed partial record PathCounters(IReadOnlyDictionary<string, double> Lanes, IReadOnlyDictionary<string, double> Fallbacks)
{
    public double RefusedRetries { get; init; }

    public double FastPercent => Percent(Lanes.GetValueOrDefault("fast"));

    /// <exception cref="BenchException">Outlier detection has ejected the app, which would distort the measurement.</exception>
    public static async Task<PathCounters> ReadAsync(int adminPort, CancellationToken cancel)
    {
        var series = Series().Matches(await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{adminPort}/metrics"), cancel));
        return Of("upstream_ejections").Count == 0
            ? new PathCounters(Of("lane_requests"), Of("fast_path_fallbacks")) { RefusedRetries = Of("retries_refused").Values.Sum() }
            : throw new BenchException("outlier detection ejected the app");

        Dictionary<string, double> Of(string name) => Add(series.Where(m => m.Groups["name"].Value == name)
            .Select(m => KeyValuePair.Create(
                m.Groups["label"].Value, double.Parse(m.Groups["value"].Value, CultureInfo.InvariantCulture))));
    }

    public static PathCounters Sum(IReadOnlyList<PathCounters> all) =>
        new(Add(all.SelectMany(c => c.Lanes)), Add(all.SelectMany(c => c.Fallbacks))) { RefusedRetries = all.Sum(c => c.RefusedRetries) };

    public PathCounters Since(PathCounters earlier) => new(Subtract(Lanes, earlier.Lanes), Subtract(Fallbacks, earlier.Fallbacks))
    {
        RefusedRetries = RefusedRetries - earlier.RefusedRetries,
    };

    /// <summary>The fast path's share of the requests, followed by the share of each fallback reason.</summary>
    public override string ToString()
    {
        var reasons = Fallbacks.OrderByDescending(f => f.Value)
            .Select(f => FormattableString.Invariant($"{f.Key} {Percent(f.Value):0.0#}%"));
        return FormattableString.Invariant($"{FastPercent:0.0}%") + (Fallbacks.Count == 0 ? "" : $" ({string.Join(", ", reasons)})");
    }

    private double Percent(double requests) => 100 * requests / Math.Max(1, Lanes.Values.Sum());

    private static Dictionary<string, double> Subtract(
        IReadOnlyDictionary<string, double> from, IReadOnlyDictionary<string, double> counts) =>
        Add(from.Concat(counts.Select(c => KeyValuePair.Create(c.Key, -c.Value))));

    private static Dictionary<string, double> Add(IEnumerable<KeyValuePair<string, double>> counts) =>
        counts.AggregateBy(c => c.Key, 0.0, (sum, c) => sum + c.Value).Where(c => c.Value != 0).ToDictionary();

    [GeneratedRegex("""^konsul_proxy_(?<name>\w+)_total\{\w+="(?<label>[^"]*)"\} (?<value>\S+)$""", RegexOptions.Multiline)]
    private static partial Regex Series();
}
