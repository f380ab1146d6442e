using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Raft;

internal static class RaftPeersCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("peers", "List Raft peers with their state and last log index").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = (await run.Api.GetAsync("/v1/operator/raft/configuration", run.Cancellation)).Object();
        JsonArray servers = [.. response.Items("Servers").Select(s => s.DeepClone())];
        servers = servers.SortedBy(s => s.Text("ID"));
        response["Servers"] = servers;
        return new CommandResult
        {
            Data = response,
            Table = TableView.Of(
                ["ID", "NODE", "ADDRESS", "STATE", "VOTER", "LAST INDEX", "PROTOCOL+"],
                servers.Select(s => new[]
                {
                    s.Text("ID"), s.Text("Node"), s.Text("Address"), s.IsTrue("Leader") ? "leader" : "follower",
                    s.IsTrue("Voter") ? "yes" : "no", s.Text("LastIndex"), s.Text("ProtocolVersion"),
                })),
            Names = [.. servers.Select(s => s.Text("ID"))],
        };
    }
}
