using System.Globalization;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Bench.Load;

/// <summary>The output of <c>wrk --latency</c>; times in microseconds.</summary>
internal sealed partial record WrkResult(long Requests, double RequestsPerSecond, double P50, double P99)
{
    /// <summary>Reads wrk's report. An unexpected error is a failure: a pair that drops requests has no place in a table.</summary>
    /// <param name="errorShare">The share of the responses that must have an error status.</param>
    public static WrkResult Parse(string report, double errorShare = 0, int connections = 0)
    {
        var requests = long.Parse(Find(TotalLine(), report), CultureInfo.InvariantCulture);
        var errors = ErrorLine().Match(report) is { Success: true } line
            ? long.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture)
            : 0;

        // A run ends anywhere in a cycle of mixed requests, with one in flight on each connection.
        var tolerance = errorShare is 0 or 1 ? 0 : 15 + (int)(errorShare * connections);
        if (requests == 0 || report.Contains("Socket errors:", StringComparison.Ordinal)
            || Math.Abs(errors - (errorShare * requests)) > tolerance)
        {
            throw new BenchException($"requests failed under load: {report}");
        }

        return new WrkResult(
            requests,
            double.Parse(Find(RateLine(), report), CultureInfo.InvariantCulture),
            Percentile(report, "50%"),
            Percentile(report, "99%"));
    }

    // The distribution's lines begin with the percentage; the "Thread Stats" lines, which hold percentages too, do not.
    private static double Percentile(string report, string which)
    {
        var match = PercentileLine().Matches(report).FirstOrDefault(m => m.Groups["which"].Value == which)
            ?? throw new BenchException($"wrk reported no {which}: {report}");
        var value = double.Parse(match.Groups["value"].Value, CultureInfo.InvariantCulture);
        return match.Groups["unit"].Value switch { "us" => value, "ms" => value * 1e3, _ => value * 1e6 };
    }

    private static string Find(Regex line, string report) =>
        line.Match(report) is { Success: true } match
            ? match.Groups[1].Value
            : throw new BenchException($"cannot parse wrk's report: {report}");

    [GeneratedRegex(@"^\s*(\d+) requests in ", RegexOptions.Multiline)]
    private static partial Regex TotalLine();

    [GeneratedRegex(@"Non-2xx or 3xx responses: (\d+)")]
    private static partial Regex ErrorLine();

    [GeneratedRegex(@"^Requests/sec:\s+([\d.]+)", RegexOptions.Multiline)]
    private static partial Regex RateLine();

    [GeneratedRegex(@"^\s+(?<which>\d+%)\s+(?<value>[\d.]+)(?<unit>us|ms|s)\s*$", RegexOptions.Multiline)]
    private static partial Regex PercentileLine();
}
