using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Intention;

internal static class IntentionGetCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("get", "Show an intention; exit 1 if it does not exist") { IntentionCommands.Source, IntentionCommands.Destination }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (source, destination) = (run.Required(IntentionCommands.Source), run.Required(IntentionCommands.Destination));
        var response = await run.Api.GetAsync($"/v1/connect/intentions/exact?{ApiPath.Pair(source, destination)}", run.Cancellation);
        if (!response.IsFound)
        {
            throw new CliException(CliExit.Failed, $"intention {source} => {destination} not found");
        }

        var intention = response.Object();
        return new CommandResult { Data = intention, Table = IntentionListCommand.Table([intention]), Names = [$"{source} {destination}"] };
    }
}
