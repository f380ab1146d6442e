using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

internal static class SnapshotCommands
{
    internal const string Path = "/v1/snapshot";

    internal static readonly Argument<string> File = new("file") { Description = "Snapshot file, such as konsul.snap" };

    public static Command Create(CliEnvironment environment) =>
        new Command("snapshot", "Save, restore and inspect snapshots of the server state")
    {
        SnapshotSaveCommand.Create(environment).Called("create"),
        SnapshotRestoreCommand.Create(environment),
        SnapshotInspectCommand.Create(environment),
    }.Called("backup");

    internal static string FileOf(Invocation run) => run.Required(File) is { Length: > 0 } file
        ? file
        : throw new CliException(CliExit.Usage, "the file name must not be empty");

    internal static CliException NotFound() =>
        new(CliExit.Failed, $"the server does not serve {Path}; check that --address points to konsul-server's HTTP API");
}
