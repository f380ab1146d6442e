using System.Globalization;
using System.Text;

namespace Konsul.Mesh.Bench.Report;

internal static class MarkdownWriter
{
    private static readonly CultureInfo Plain = CultureInfo.InvariantCulture;

    public static string Write(BenchReport report)
    {
        var text = new StringBuilder();
        text.Append(Plain, $"# Sidecar pair comparison\n\n{report.At:yyyy-MM-dd HH:mm} UTC, {report.Machine}\n\n{report.Limits}\n\n");
        foreach (var pair in report.Pairs)
        {
            text.Append(Plain, $"* **{pair.Name}** ({pair.Hop} over mTLS): {pair.Settings}. Verified: {string.Join("; ", pair.Verified)}.\n");
        }

        if (report.Rows.Count > 0)
        {
            text.Append(Plain, $"\nMedian of {report.Rounds} rounds of {report.DurationSeconds:0} s (min-max); brief loads get half of each. ");
            text.Append("CPU is the sum of both proxies; ratios are relative to the cheaper tuned HAProxy in the same round.\n\n");
            string[] columns =
            [
                "load", "pair", "requests/s", "CPU us/req", "p50 us", "p99 us", "RssAnon MB out+in", "CPU ratio", "rate ratio", "p99 ratio",
                "fast path (fallbacks) out + in",
            ];
            MarkdownTable.Write(text, columns, report.Rows.Select(Cells));
        }

        if (report.Figures.Count > 0)
        {
            text.Append("\n## Other measurements\n\n");
            MarkdownTable.WriteFigures(text, report.Figures);
        }

        text.Append("\n## Goals\n\n* Values without a unit are ratios, to HAProxy unless stated.\n");
        foreach (var skipped in report.Skipped)
        {
            text.Append(Plain, $"* skipped: {skipped}\n");
        }

        foreach (var failed in report.Failed)
        {
            text.Append(Plain, $"* **failed**, not measured: {failed}\n");
        }

        text.Append('\n');
        MarkdownTable.Write(text, ["measurement", "median (min-max)", "goal", "result"], report.Goals.Select(Cells));
        return text.ToString();
    }

    private static string[] Cells(ReportRow row) =>
    [
        row.Load, row.Pair, MarkdownTable.Show(row.RequestsPerSecond, "0"), MarkdownTable.Show(row.CpuPerRequest, "0.0"), MarkdownTable.Show(row.P50, "0"), MarkdownTable.Show(row.P99, "0"),
        $"{Megabytes(row.OutboundBytes)}+{Megabytes(row.InboundBytes)}", Ratio(row.CpuRatio), Ratio(row.RateRatio), Ratio(row.P99Ratio),
        row.OutboundPaths is null ? "-" : $"{row.OutboundPaths.Total} + {row.InboundPaths?.Total}",
    ];

    private static string[] Cells(GoalRow row)
    {
        var format = row.Unit.Length == 0 ? "0.00" : "0.#";
        return
        [
            row.Name, $"{MarkdownTable.Show(row.Value, format)} {row.Unit}",
            row.Goal is { } goal ? $"{(row.IsMinimum ? ">=" : "<=")} {goal.ToString(format, Plain)} {row.Unit}" : "-",
            row.IsMet switch { true => "met", false => "MISSED", null => "-" },
        ];
    }

    private static string Megabytes(Spread bytes) => (bytes.Median / 1e6).ToString("0.0", Plain);

    private static string Ratio(Spread? ratio) => ratio is { } known ? MarkdownTable.Show(known, "0.00") : "-";
}
