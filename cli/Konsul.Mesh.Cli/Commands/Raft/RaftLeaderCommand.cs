using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Raft;

internal static class RaftLeaderCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("leader", "Print the leader's address; exit 1 if there is no leader").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var leader = JsonNode.Parse((await run.Api.GetAsync("/v1/status/leader", run.Cancellation)).Body)?.GetValue<string>() ?? "";
        return leader.Length > 0
            ? new CommandResult { Data = new JsonObject { ["Leader"] = leader }, Raw = System.Text.Encoding.UTF8.GetBytes(leader + "\n"), Names = [leader] }
            : throw new CliException(CliExit.Failed, "no cluster leader");
    }
}
