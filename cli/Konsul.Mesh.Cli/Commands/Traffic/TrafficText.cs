using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Cli.Commands.Traffic;

/// <summary>How the traffic commands show figures, names and gaps.</summary>
internal static class TrafficText
{
    public static readonly string[] StatsColumns =
        ["SUCCESS", "RPS", "P50", "P95", "P99", "DENIED", "OPEN", "REQUESTS+", "CONNECTIONS+", "ERRORS+", "ABANDONED+", "FLAGS"];

    /// <summary>A shorter wait is an ordinary turn that a report happened to find.</summary>
    private const long NotableWaitMs = 5000;

    /// <summary>The cells of <see cref="StatsColumns"/>.</summary>
    public static string[] Cells(CallStats stats) =>
    [
        Percentage(stats.Abandoned > 0 ? stats.CompletionRate : stats.SuccessRate),
        Rate(stats.RequestsPerSecond),
        Duration(stats.LatencyP50Ms ?? stats.Turns?.P50Ms),
        Duration(stats.LatencyP95Ms ?? stats.Turns?.P95Ms),
        Duration(stats.LatencyP99Ms ?? stats.Turns?.P99Ms),
        Count(stats.Denied),
        Count(stats.OpenConnections),
        Count(stats.Requests),
        Count(stats.Connections),
        Count(stats.Errors),
        Count(stats.Abandoned),
        OrDash(string.Join(',', Flags(stats))),
    ];

    /// <summary>A line for each gap. One that ended within the window also says when it was.</summary>
    public static IEnumerable<string> Warnings(ObservedWindow window) => window.Gaps.Select(gap =>
    {
        var isPast = gap.Kind != GapKind.BeforeStart && gap.To != window.To;
        var period = isPast ? $" (between {Time(gap.From, "u")} and {Time(gap.To, "u")})" : "";
        return $"konsulctl: warning: {TableView.Printable(gap.Message)}{period}";
    });

    public static string Count(long? count) => count?.ToString(CultureInfo.InvariantCulture) ?? "-";

    public static string Duration(double? milliseconds) => milliseconds switch
    {
        null => "-",
        < 10 => Format(milliseconds.Value, "0.0") + "ms",
        < 1000 => Format(milliseconds.Value, "0") + "ms",
        _ => Format(milliseconds.Value / 1000, "0.0") + "s",
    };

    public static string Time(DateTimeOffset time, string format) => time.UtcDateTime.ToString(format, CultureInfo.InvariantCulture);

    public static string Source(string name) => name.Length > 0 ? name : "(external)";

    public static string OrDash(string text) => text.Length > 0 ? text : "-";

    private static IEnumerable<string> Flags(CallStats stats)
    {
        var flags = stats.Flags.Select(flag => $"{flag.Key}={Count(flag.Value)}");
        return stats.Turns is { OldestWaitMs: >= NotableWaitMs and var wait } ? flags.Append($"waiting={Duration(wait)}") : flags;
    }

    /// <summary>Rounded down to two decimals, so that a single failure shows.</summary>
    private static string Percentage(double? share)
    {
        if (share is null)
            return "-";

        // The product is rounded first, because binary error may leave it just below a whole number.
        var hundredthsOfAPercent = Math.Floor(Math.Round(share.Value * 1e4, 3));
        return Format(hundredthsOfAPercent / 100, "0.00") + "%";
    }

    private static string Rate(double perSecond) => perSecond switch
    {
        <= 0 => "-",
        < 0.1 => Format(perSecond, "0.000"),
        _ => Format(perSecond, "0.0"),
    };

    private static string Format(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);
}
