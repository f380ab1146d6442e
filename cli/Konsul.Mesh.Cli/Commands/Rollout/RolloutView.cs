using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>A rollout as the server returned it, in words.</summary>
internal sealed record RolloutView(JsonNode Json)
{
    public const string Feature = "rollouts";

    private const string HowToOverride = "To make the change anyway, write its entries without a guard.";

    public string Id => TableView.Printable(Json.Text("ID"));

    public string ShortId => Id.Split('-')[0];

    public string Status => Json.Text("Status");

    public bool IsRunning => Status == "running";

    public JsonNode? Canary => Json.Member("Canary");

    public string Subject => Canary is null
        ? string.Join(',', Json.Items("Entries").Select(KeyOf))
        : $"{Canary.Text("Service")} ({Canary.Text("Stable")} -> {Canary.Text("Canary")})";

    public string Progress => (Canary is null ? "" : $"{Step}, ")
        + $"{Json.Number("ElapsedSeconds"):0}s of {Json.Number("DurationSeconds"):0.#}s, {Json.Number("Calls"):0} calls";

    public string Step => Canary is null ? "-"
        : $"step {Canary.Number("Step") + 1}/{Canary.Items("Steps").Count()} at {Canary.Number("Weight")}%";

    /// <summary>What the servers intend, and what their rehearsal found.</summary>
    public IEnumerable<string> Plan =>
    [
        .. Canary is null ? [] : new[] { $"Canary: {Subject} at {string.Join(", ", Canary.Items("Steps").Select(s => $"{s}%"))}" },
        .. Json.Items("PredictedDenials")
            .Select(d => $"Predicted denial: {d.Text("Source")} => {d.Text("Destination")} (recent calls: {d.Text("Count")})"),
        .. Json.Items("Entries").Where(e => e.IsTrue("Kept")).Select(e => $"Never reverted, because it denies calls: {KeyOf(e)}"),
        .. Json.Items("Notes").Select(note => $"Note: {JsonReading.Text(note)}"),
    ];

    /// <summary>The status with its reason, the evidence, and what became of the change.</summary>
    public IEnumerable<string> Outcome => Status switch
    {
        "planned" when Evidence.Any() => ["Dry run: the servers would refuse this change.", .. Evidence, HowToOverride],
        "planned" => ["Dry run: nothing was written."],
        "unchanged" => ["Nothing to change."],
        "running" => [$"Rollout {ShortId} is running: {Progress}", .. Evidence],
        _ => [$"Rollout {ShortId} {Status}: {Json.Text("Reason")}", .. Evidence, .. Aftermath],
    };

    /// <summary>A running rollout is a result only for a user who chose not to wait. An unknown status is a failure.</summary>
    public CommandResult Result => new()
    {
        Code = Status switch
        {
            "planned" when Evidence.Any() => CliExit.Failed,
            "passed" or "promoted" or "unchanged" or "planned" or "running" => CliExit.Ok,
            "inconclusive" => CliExit.Inconclusive,
            _ => CliExit.Failed,
        },
        Data = Json,
        Names = Status is "planned" or "unchanged" ? [] : [Id],
        Message = TableView.PrintableLines(Outcome).TrimEnd(),
    };

    /// <summary>The servers end a rollout as it starts, without a write, if they can tell that it would fail calls.</summary>
    private bool IsRefused => Status == "reverted" && Json.Text("EndedAt") is { Length: > 0 } ended && ended == Json.Text("StartedAt");

    private IEnumerable<string> Evidence =>
        Json.Items("Evidence").Select(e => $"  {(e.IsTrue("Regressed") ? "regressed" : "observed"),-9}  {e.Text("Message")}");

    private IEnumerable<string> Aftermath
    {
        get
        {
            if (IsRefused)
                return [HowToOverride];
            if (Json.IsTrue("Restored"))
                return Json.Items("Entries").Select(e => $"{(e.IsTrue("Kept") ? "Kept" : "Restored")} {KeyOf(e)}.");
            return Status is "passed" or "promoted"
                ? []
                : ["Nothing was restored. To undo a change, use config rollback or config delete."];
        }
    }

    public static string PathOf(string id) => $"/v1/mesh/rollout/{ApiPath.Segment(id)}";

    public static RolloutView Read(ApiResponse response) => new(response.Found(Feature).Object());

    private static string KeyOf(JsonNode entry) => $"{entry.Text("Kind")}/{entry.Text("Name")}";
}
