using System.CommandLine;
using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Cli.Snapshots;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

/// <summary>Needs no server.</summary>
internal static class SnapshotInspectCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("inspect", "Verify a snapshot file and show its metadata; exit 65 if it is invalid") { SnapshotCommands.File }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var path = SnapshotCommands.FileOf(run);
        await using var file = await SnapshotFile.OpenAsync(path, run.Progress, run.Cancellation);
        var meta = file.Meta;
        return new CommandResult
        {
            Data = meta.ToJson(),
            Table = TableView.Of(
                ["ID", "INDEX", "TERM", "VERSION", "SIZE"],
                [[meta.Id, Text(meta.Index), Text(meta.Term), meta.Version, Text(meta.Size)]]),
            Names = [meta.Id],
            Message = meta.IsConsul ? $"{path} {SnapshotMeta.ConsulHint}" : null,
        };
    }

    private static string Text(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);
}
