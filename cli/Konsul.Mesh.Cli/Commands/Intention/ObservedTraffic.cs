using System.CommandLine;
using System.Globalization;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Intention;

/// <summary>The window option and its description, shared by <c>rehearse</c> and <c>suggest</c>.</summary>
internal static class ObservedTraffic
{
    public static readonly Option<string?> Window = new("--window")
    {
        Description = "Use the calls of this period, such as 1h; a shorter history is a gap [default: the server's retention]",
        HelpName = "DURATION",
    };

    public static string WindowQuery(Invocation run)
    {
        var text = run.Value(Window);
        if (text is null)
            return "";
        if (!GoDuration.TryParse(text, out var window) || window <= TimeSpan.Zero)
            throw new CliException(CliExit.Usage, $"--window must be a positive duration such as 30m or 24h, got \"{text}\"");
        return $"&window={Uri.EscapeDataString(text)}";
    }

    public static ApiResponse Found(ApiResponse response) => response.IsFound
        ? response
        : throw new CliException(CliExit.Failed, "the server does not collect traffic; upgrade it");

    public static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    public static string Summary(ObservedWindow window, IEnumerable<string> notes, IEnumerable<string> conclusion)
    {
        var length = DurationText.Format(TimeSpan.FromSeconds(Math.Round(window.Seconds)));
        string[] lines =
        [
            $"Window: {Time(window.From)} to {Time(window.To)} ({length})",
            .. window.Gaps.Select(gap => $"Gap: {gap.Message}"),
            .. notes.Select(note => $"Note: {note}"),
            .. conclusion,
        ];
        return string.Join('\n', lines.Select(TableView.Printable));
    }
}
