using System.CommandLine;
using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Snapshots;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

internal static class SnapshotCopiesCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("copies", "List the copies that the servers saved before restores, oldest first").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = await run.Api.GetAsync($"{SnapshotRoutes.List.Path}?ns=default", run.Cancellation);
        var list = response.Found(SnapshotCommands.CopiesFeature).Read(MeshJson.Default.RestoreCopyList);
        var silent = TableView.Printable(string.Join(", ", list.SilentServers));
        return new CommandResult
        {
            Data = response.Json(),
            Table = TableView.Of(["NAME", "SERVER", "INDEX", "SIZE"], list.Copies.Select(Row)),
            Names = [.. list.Copies.Select(copy => copy.Name)],
            Message = silent.Length > 0 ? $"These servers did not respond, and may have more: {silent}" : null,
        };
    }

    private static string[] Row(RestoreCopy copy) =>
        [copy.Name, copy.Server, copy.Index.ToString(CultureInfo.InvariantCulture), copy.Size.ToString(CultureInfo.InvariantCulture)];
}
