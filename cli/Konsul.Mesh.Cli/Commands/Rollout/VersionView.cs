using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>A guarded version as the server returned it, in words.</summary>
/// <param name="Json">The same version for the JSON and YAML output, with any fields that a newer server adds.</param>
internal sealed record VersionView(GuardedVersion Report, JsonNode Json)
{
    public const string Feature = "guarded deployments";

    public VersionName Name => new(Report.Service, Report.Version);

    public string State => Report.State;

    public bool IsUndecided => State is VersionState.Waiting or VersionState.Trial;

    /// <summary>Its running or latest rollout, which may belong to an earlier attempt.</summary>
    public RolloutView? LatestRollout => Report.Rollout is { } rollout
        ? new(rollout, Json[nameof(GuardedVersion.Rollout)]!) { IsLastResort = Report.LastResort }
        : null;

    /// <summary>The rollout that gave the version its present state; null if there is none.</summary>
    public RolloutView? Rollout => (State, LatestRollout) switch
    {
        (VersionState.Trial, { IsRunning: true } running) => running,
        (VersionState.Rejected, { Report.Restored: true } rejecting) => rejecting,
        (VersionState.Released, { HasReleased: true } releasing) => releasing,
        _ => null,
    };

    public IEnumerable<string> Outcome => Rollout?.Outcome ?? State switch
    {
        VersionState.Waiting => [$"The {Name} is waiting for its trial, which begins once an instance is ready and no other trial runs."],
        VersionState.Released => [$"The {Name} is released."],
        VersionState.Rejected => RolloutView.Rejection(Name, Report.LastResort),
        _ => [$"The state of {Name} is {State}."],
    };

    /// <summary>Its data is the rollout's report, as for other rollouts, or the version if it has no rollout.</summary>
    public CommandResult Result => Rollout?.Result ?? new()
    {
        Code = IsUndecided || State == VersionState.Released ? CliExit.Ok : CliExit.Failed,
        Data = Json,
        Names = [],
        Message = TableView.PrintableLines(Outcome).TrimEnd(),
    };

    /// <summary>Whether its latest rollout began after that of another version of its identity had ended.</summary>
    public bool CameAfter(VersionView other) =>
        Report.Service == other.Report.Service && Name != other.Name && Report.Rollout?.StartedAt > other.Report.Rollout?.EndedAt;

    public static List<VersionView> ReadList(ApiResponse response)
    {
        var json = response.Found(Feature).Array();
        var reports = response.Read(MeshJson.Default.IReadOnlyListGuardedVersion);
        return [.. reports.Zip(json, (report, item) => new VersionView(report, item!))];
    }
}
