using System.CommandLine;
using System.Text;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigDiffCommand
{
    private static readonly Option<string?> From = new("--from")
    {
        Description = "Number or name of the old revision [default: the one before --to]",
        HelpName = "REVISION",
    };

    private static readonly Option<string?> To = new("--to")
    {
        Description = "Number or name of the new revision [default: the current one]",
        HelpName = "REVISION",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("diff", "Compare two revisions of a config entry") { ConfigCommands.Kind, ConfigCommands.Name, From, To }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var history = await ConfigHistory.ReadAsync(run, ConfigCommands.KindOf(run), run.Required(ConfigCommands.Name));
        var to = run.Value(To) is { } newer ? history.Find(newer) : history.Newest;
        var from = run.Value(From) is { } older ? history.Find(older) : history.Before(to);
        var change = history.Change(from, to);
        var data = change.ToJson();
        data["From"] = from?.Revision ?? 0;
        data["To"] = to.Revision;
        var verdict = change.Lines.Count == 0 ? "No changes" : "Changes";
        return new CommandResult
        {
            Data = data,
            Raw = Encoding.UTF8.GetBytes(change.Text),
            Names = change.Lines.Count == 0 ? [] : [history.Key],
            Message = from is null ? $"Created in revision {to.Revision}." : $"{verdict} from revision {from.Revision} to {to.Revision}.",
        };
    }
}
