using System.CommandLine;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

internal static class SnapshotCommands
{
    internal const string Path = "/v1/snapshot";
    internal const string CopiesFeature = "copies from before restores";

    internal static readonly Argument<string> File = new("file") { Description = "Snapshot file, such as konsul.snap" };

    internal static readonly Option<string?> Copy = new("--copy")
    {
        Description = "Use a copy that a server saved before a restore (see snapshot copies)",
        HelpName = "NAME",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("snapshot", "Save, restore and inspect snapshots of the server state")
    {
        SnapshotSaveCommand.Create(environment).Called("create"),
        SnapshotRestoreCommand.Create(environment),
        SnapshotInspectCommand.Create(environment),
        SnapshotCopiesCommand.Create(environment),
    }.Called("backup");

    internal static string FileOf(Invocation run) => run.Required(File) is { Length: > 0 } file
        ? file
        : throw new CliException(CliExit.Usage, "the file name must not be empty");

    /// <summary>The route of the copy that <see cref="Copy"/> names; null without that option.</summary>
    internal static string? CopyRouteOf(Invocation run) => run.Value(Copy) switch
    {
        null => null,
        "" => throw new CliException(CliExit.Usage, "the name of the copy must not be empty"),
        var name => $"{SnapshotRoutes.Download.Prefix}{Uri.EscapeDataString(name)}?ns=default",
    };

    internal static CliException NotFound() =>
        new(CliExit.Failed, $"the server does not serve {Path}; check that --address points to konsul-server's HTTP API");
}
