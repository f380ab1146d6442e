using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Session;

internal static class SessionRenewCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("renew", "Renew a session's TTL; exit 1 if it does not exist") { SessionCommands.Id }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var id = SessionCommands.IdOf(run);
        var response = await run.Api.PutAsync($"/v1/session/renew/{ApiPath.Segment(id)}", run.Cancellation);
        if (!response.IsFound)
        {
            throw new CliException(CliExit.Failed, $"session \"{id}\" not found");
        }

        var sessions = response.Array();
        return new CommandResult { Data = sessions, Table = SessionListCommand.Table(sessions), Names = [id], Message = $"Renewed {id}." };
    }
}
