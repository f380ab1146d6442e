using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigReadCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("read", "Show a config entry; exit 1 if it does not exist") { ConfigCommands.Kind, ConfigCommands.Name }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (kind, name) = (ConfigCommands.KindOf(run), run.Required(ConfigCommands.Name));
        var response = await run.Api.GetAsync(ConfigCommands.PathOf(kind, name), run.Cancellation);
        if (!response.IsFound)
        {
            throw new CliException(CliExit.Failed, $"{kind} \"{name}\" not found");
        }

        // Nested data has no columns: the table form is YAML, which can be edited and written back.
        using var yaml = new MemoryStream();
        YamlText.Write(response.Object(), yaml);
        return new CommandResult { Data = response.Object(), Raw = yaml.ToArray(), Names = [$"{kind}/{name}"] };
    }
}
