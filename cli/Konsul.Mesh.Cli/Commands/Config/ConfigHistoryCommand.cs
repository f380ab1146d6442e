using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigHistoryCommand
{
    private static readonly Argument<string?> Kind = ConfigCommands.Optional(ConfigCommands.Kind);
    private static readonly Argument<string?> Name = ConfigCommands.Optional(ConfigCommands.Name);

    public static Command Create(CliEnvironment environment) =>
        new Command("history", "List the revisions of a config entry, or the recent changes to all") { Kind, Name }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var revisions = (run.Value(Kind), run.Value(Name)) switch
        {
            (null, _) => (await run.Api.GetAsync("/v1/mesh/changes", run.Cancellation)).Found(ConfigHistory.Feature).Array(),
            (_, null) => throw new CliException(CliExit.Usage, "specify both a kind and a name, or neither"),
            var (kind, name) => (await ConfigHistory.ReadAsync(run, ConfigCommands.KindOf(kind), name)).Revisions,
        };
        var isOfAll = run.Value(Kind) is null;
        return new CommandResult
        {
            Data = revisions,
            Table = TableView.Of(
                [isOfAll ? "ENTRY" : "ENTRY+", "REVISION", "NAME", "TIME", "ACTION", "ACTOR", "ROLLOUT+", "INDEX+", "REASON"],
                revisions.Select(r => Array.ConvertAll(Row(r), cell => cell is "" or "0" ? "-" : cell))),
            Names = [.. revisions.Select(r => isOfAll ? ConfigHistory.KeyOf(r) : $"{ConfigHistory.NumberOf(r)}").Distinct()],
        };
    }

    private static string[] Row(JsonNode? r) =>
    [
        ConfigHistory.KeyOf(r), r.Text("Revision"), r.Text("RevisionName"), r.Time("Time"), r.Text("Action"),
        r.Text("ActorName") is { Length: > 0 } actor ? actor : r.Text("Actor"), r.Text("Rollout"), r.Text("Index"), r.Text("Reason"),
    ];
}
