using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Ca;

internal static class CaKekCommands
{
    private const string Path = "/v1/connect/ca/kek";

    public static Command Create(CliEnvironment environment) => new("kek", "Manage the key-encryption key")
    {
        new Command("status", "Show the key in use and the keys that each server has").Runs(environment, StatusAsync),
        new Command("rotate", "Switch to a new key-encryption key and start a new data key").Runs(environment, RotateAsync),
    };

    private static async Task<CommandResult> StatusAsync(Invocation run)
    {
        var status = (await run.Api.GetAsync(Path, run.Cancellation)).Object();
        var id = status.Text("KeyID");
        return new CommandResult
        {
            Data = status,
            Table = TableView.Of(
                ["SERVER", "STATUS", "SOURCE", "KEY IN USE", "OTHER KEYS", "ERROR"],
                status.Items("Servers").Select(s => new[]
                {
                    s.Text("Name"), s.Text("Status"), s.Text("Source"), id,
                    string.Join(',', Strings(s, "KeyIDs").Where(k => k != id)), s.Text("Error"),
                })),
            Names = [id],
        };
    }

    private static async Task<CommandResult> RotateAsync(Invocation run)
    {
        var result = (await run.Api.PutAsync($"{Path}/rotate", new JsonObject(), run.Cancellation)).Object();
        var message = $"Rotated the key-encryption key to {result.Text("KeyID")}. "
            + $"Back it up, and keep {result.Text("PreviousKeyID")} to restore earlier snapshots.";
        if (string.Join(", ", Strings(result, "UnreachableServers")) is { Length: > 0 } servers)
        {
            message += $" These servers were unreachable and do not have it yet: {servers}.";
        }

        return new CommandResult { Data = result, Names = [result.Text("KeyID")], Message = message };
    }

    private static IEnumerable<string> Strings(JsonNode node, string name) =>
        (node.Member(name) as JsonArray ?? []).Select(JsonReading.Text);
}
