using System.CommandLine;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigDeleteCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("delete", "Delete a config entry; exit 1 if the --cas check fails")
    {
        ConfigCommands.Kind, ConfigCommands.Name, ConfigCommands.Cas,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (kind, name) = (ConfigCommands.KindOf(run), run.Required(ConfigCommands.Name));
        var response = await run.Api.DeleteAsync(
            ConfigCommands.PathOf(kind, name) + ConfigCommands.CasQuery(run.Number(ConfigCommands.Cas)), run.Cancellation);
        var deleted = response.Text != "false";
        return new CommandResult
        {
            Code = deleted ? CliExit.Ok : CliExit.Failed,
            Names = [$"{kind}/{name}"],
            Message = deleted
                ? $"Deleted {kind}/{name}."
                : $"konsulctl: {kind}/{name} was not deleted: its ModifyIndex does not match --cas",
        };
    }
}
