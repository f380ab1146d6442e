using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Raft;

internal static class RaftReplacePeerCommand
{
    private static readonly Option<string> Id = new("--id")
    {
        Description = "ID of the server to remove",
        HelpName = "ID",
        Required = true,
    };
    private static readonly Option<string> With = new("--with")
    {
        Description = "ID of the replacement server",
        HelpName = "ID",
        Required = true,
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("replace-peer", "Replace a voter with another server that has already joined") { Id, With }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (id, with) = (run.Value(Id), run.Value(With));
        if (string.IsNullOrEmpty(id) || string.IsNullOrEmpty(with))
        {
            throw new CliException(CliExit.Usage, "--id and --with must not be empty");
        }

        var path = $"/v1/operator/raft/replace-peer?id={Uri.EscapeDataString(id)}&with={Uri.EscapeDataString(with)}";
        var done = (await run.Api.PostAsync(path, run.Cancellation)).Object().IsTrue("Success");
        return new CommandResult
        {
            Code = done ? CliExit.Ok : CliExit.Failed,
            Data = new JsonObject { ["ID"] = id, ["With"] = with, ["Success"] = done },
            Names = [with],
            Message = done ? $"Replaced {id} with {with}." : $"konsulctl: {id} was not replaced",
        };
    }
}
