using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>A rollout as the server returned it, in words.</summary>
/// <param name="Json">The same rollout for the JSON and YAML output, with any fields that a newer server adds.</param>
internal sealed record RolloutView(RolloutReport Report, JsonNode Json)
{
    public const string Feature = "rollouts";

    private const string HowToOverride = "To make the change anyway, write its entries without a guard.";

    /// <summary>Whether a deployment's version takes its service's calls although it is not released.</summary>
    public bool IsLastResort { get; init; }

    public string Id => TableView.Printable(Report.Id);

    public string ShortId => Id.Split('-')[0];

    public string Author => Report.Username.Length > 0 ? Report.Username : Report.Actor;

    public string Status => Report.Status;

    public bool IsRunning => Status == RolloutStatusName.Running;

    /// <summary>KIND/NAME of each entry.</summary>
    public IEnumerable<string> EntryKeys => Report.Entries.Select(KeyOf);

    /// <summary>Whether a deployment's rollout has ended and released its version.</summary>
    public bool HasReleased =>
        !Report.Restored && Status is RolloutStatusName.Passed or RolloutStatusName.Promoted or RolloutStatusName.Inconclusive;

    public string Subject => Report switch
    {
        { Canary: { } canary } => $"{canary.Service} ({canary.Stable} -> {canary.Canary})",
        { Deployment: { } trial } => $"{trial.Service} (version {trial.Version})",
        _ => string.Join(',', EntryKeys),
    };

    public string Progress =>
        (Report.Canary is null ? "" : $"{Step}, ") + $"{Report.ElapsedSeconds:0}s of {Report.DurationSeconds:0.#}s, {Report.Calls} calls";

    public string Step => Report.Canary is { } canary ? $"step {canary.Step + 1}/{canary.Steps.Count} at {canary.Weight}%" : "-";

    /// <summary>What the servers intend, and what their rehearsal found.</summary>
    public IEnumerable<string> Plan
    {
        get
        {
            if (Report.Canary is { } canary)
                yield return $"Canary: {Subject} at {string.Join(", ", canary.Steps.Select(weight => $"{weight}%"))}";
            if (Report.Deployment is not null)
                yield return $"Deployment: {Subject}";
            foreach (var denial in Report.PredictedDenials)
                yield return $"Predicted denial: {denial.Source} => {denial.Destination} (recent calls: {denial.Count})";
            foreach (var entry in Report.Entries.Where(entry => entry.Kept))
                yield return $"Never reverted, because it denies calls: {KeyOf(entry)}";
            foreach (var note in Report.Notes)
                yield return $"Note: {note}";
        }
    }

    /// <summary>The status with its reason, the evidence, and what became of the change.</summary>
    public IEnumerable<string> Outcome => Status switch
    {
        RolloutStatusName.Planned when Report.Refused => ["Dry run: the servers would refuse this change.", .. Evidence, HowToOverride],
        RolloutStatusName.Planned => ["Dry run: nothing was written."],
        RolloutStatusName.Unchanged => ["Nothing to change."],
        RolloutStatusName.Running => [$"Rollout {ShortId} is running: {Progress}", .. Evidence],
        _ => [$"Rollout {ShortId} {Status}: {Report.Reason}", .. Evidence, .. Aftermath],
    };

    public CommandResult Result => new()
    {
        Code = ExitCode,
        Data = Json,
        Names = Status is RolloutStatusName.Planned or RolloutStatusName.Unchanged ? [] : [Id],
        Message = TableView.PrintableLines(Outcome).TrimEnd(),
    };

    /// <summary>A running rollout is a result only for a user who chose not to wait. An unknown status is a failure.</summary>
    private int ExitCode => Status switch
    {
        _ when Report.Refused => CliExit.Failed,
        RolloutStatusName.Passed or RolloutStatusName.Promoted or RolloutStatusName.Unchanged => CliExit.Ok,
        RolloutStatusName.Planned or RolloutStatusName.Running => CliExit.Ok,

        // A pipeline that accepts a version without a verdict must not go on with one that stays held.
        RolloutStatusName.Inconclusive when Report is { Deployment: not null, Restored: true } => CliExit.Failed,
        RolloutStatusName.Inconclusive => CliExit.Inconclusive,
        _ => CliExit.Failed,
    };

    private IEnumerable<string> Evidence => Report.Evidence.Select(e => $"  {(e.Regressed ? "regressed" : "observed"),-9}  {e.Message}");

    private IEnumerable<string> Aftermath
    {
        get
        {
            if (Report.Deployment is { } trial)
                return FateOf(new(trial.Service, trial.Version));
            if (Report.Refused)
                return [HowToOverride];
            if (Report.Restored)
                return Report.Entries.Select(entry => $"{(entry.Kept ? "Kept" : "Restored")} {KeyOf(entry)}.");
            return Status is RolloutStatusName.Passed or RolloutStatusName.Promoted
                ? []
                : ["Nothing was restored. To undo a change, use config rollback or config delete."];
        }
    }

    public static string[] Rejection(VersionName name, bool isLastResort) =>
    [
        isLastResort
            ? $"The {name} was rejected, but serves as the last resort, because no other instance does."
            : $"The {name} was rejected: its instances stay held, and the other versions take the calls.",
        $"Roll the deployment back. For a new trial, run: konsulctl rollout retry {name.Arguments}",
        $"To release the version anyway, run: konsulctl rollout promote {name.Arguments}",
    ];

    public static string PathOf(string id) => $"{RolloutRoutes.Get.Prefix}{ApiPath.Segment(id)}";

    public static RolloutView Read(ApiResponse response)
    {
        var json = response.Found(Feature).Object();
        return new(response.Read(MeshJson.Default.RolloutReport), json);
    }

    public static List<RolloutView> ReadList(ApiResponse response)
    {
        var json = response.Found(Feature).Array();
        var reports = response.Read(MeshJson.Default.IReadOnlyListRolloutReport);
        return [.. reports.Zip(json, (report, item) => new RolloutView(report, item!))];
    }

    /// <param name="service">Qualified.</param>
    public bool IsAbout(string service) => Report.Deployment is { } trial
        ? trial.Service == service || trial.Services.Contains(service)
        : Report.Entries.Any(entry => entry.Name == service);

    private static string KeyOf(WatchedEntry entry) => $"{entry.Kind}/{entry.Name}";

    private string[] FateOf(VersionName name) => Report.Restored
        ? Rejection(name, IsLastResort)
        : [HasReleased ? $"The {name} is released." : $"The {name} was neither released nor rejected."];
}
