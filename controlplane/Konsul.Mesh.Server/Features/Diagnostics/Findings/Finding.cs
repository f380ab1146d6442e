namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>One observation, and what to do about it. Backticks mark commands and options.</summary>
internal sealed record Finding(Outcome Status, string Message, string Fix = "")
{
    /// <summary>The service, server or config entry concerned.</summary>
    public string Subject { get; init; } = "";

    public IReadOnlyList<string> Details { get; init; } = [];

    public static Finding Ok(string message) => new(Outcome.Ok, message);

    public static Finding Skipped(string message) => new(Outcome.Skipped, message);

    public static Finding Warning(string message, string fix = "") => new(Outcome.Warning, message, fix);

    public static Finding Error(string message, string fix) => new(Outcome.Error, message, fix);

    /// <summary>The most severe one, with the messages of the others as details.</summary>
    public static Finding Merge(IEnumerable<Finding> findings)
    {
        var all = findings.DistinctBy(f => f.Message).OrderByDescending(f => f.Status).ToList();
        return all[0] with { Details = [.. all[0].Details, .. all.Skip(1).Take(10).SelectMany(f => f.Details.Prepend(f.Message))] };
    }

    /// <summary>The first few names, and how many more there are.</summary>
    public static string List(IEnumerable<string> names) => names.Distinct().Order(StringComparer.Ordinal).ToList() switch
    {
        { Count: <= 4 } all => string.Join(", ", all),
        var all => $"{string.Join(", ", all[..3])} and {all.Count - 3} more",
    };

    public static string Round(TimeSpan duration) =>
        DurationText.Format(TimeSpan.FromSeconds(Math.Round(duration.Duration().TotalSeconds)));

    public Finding About(string subject) => this with { Subject = subject };
}
