using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Cli.Snapshots;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

internal static class SnapshotRestoreCommand
{
    private static readonly Argument<string?> Source = new("file")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = SnapshotCommands.File.Description,
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("restore", "Restore the server state from a snapshot; --timeout is an idle timeout") { Source, SnapshotCommands.Copy }
            .Runs(environment, RunAsync);

    private static Task<CommandResult> RunAsync(Invocation run) => (run.Value(Source), SnapshotCommands.CopyRouteOf(run)) switch
    {
        (null, null) => throw new CliException(
            CliExit.Usage, "Required argument missing for command: 'restore'; see konsulctl snapshot restore --help"),
        ("", null) => throw new CliException(CliExit.Usage, "the file name must not be empty"),
        (var path, null) => RestoreFileAsync(run, path),
        (null, var route) => RestoreCopyAsync(run, route),
        _ => throw new CliException(CliExit.Usage, "specify either a file or --copy"),
    };

    private static async Task<CommandResult> RestoreFileAsync(Invocation run, string path)
    {
        await using var file = await SnapshotFile.OpenAsync(path, run.Progress, run.Cancellation);
        if (file.Meta.IsConsul)
        {
            throw new CliException(CliExit.BadFile, $"{path} {SnapshotMeta.ConsulHint}");
        }

        var response = await AwaitRestoreAsync(run, run.Api.UploadAsync(SnapshotCommands.Path, file.Stream, run.Progress, run.Cancellation));
        if (!response.IsFound)
        {
            throw SnapshotCommands.NotFound();
        }

        var data = file.Meta.ToJson();
        data["File"] = path;
        var message = string.Create(CultureInfo.InvariantCulture, $"Restored index {file.Meta.Index} from {path}.");
        return ResultOf(response, data, path, message);
    }

    private static async Task<CommandResult> RestoreCopyAsync(Invocation run, string route)
    {
        var name = run.Value(SnapshotCommands.Copy)!;
        var response = (await AwaitRestoreAsync(run, run.Api.PostAsync(route, run.Cancellation))).Found(SnapshotCommands.CopiesFeature);
        return ResultOf(response, new JsonObject { ["File"] = name }, name, $"Restored {name}.");
    }

    /// <summary>A restore that has reached the log goes on without its client.</summary>
    private static async Task<ApiResponse> AwaitRestoreAsync(Invocation run, Task<ApiResponse> restore)
    {
        try
        {
            return await restore;
        }
        catch (OperationCanceledException)
        {
            Renderer.WriteError(
                run.Environment.Error,
                "konsulctl: warning: the restore may still take effect; \"konsulctl snapshot copies\" lists the copies that undo it\n");
            throw;
        }
    }

    private static CommandResult ResultOf(ApiResponse response, JsonObject data, string source, string message)
    {
        // A server of 0.5.0 saves no copy.
        if (HeaderOf(response, SnapshotHeaders.CopyServer) is { } server && HeaderOf(response, SnapshotHeaders.CopyName) is { } name)
        {
            (data["CopyServer"], data["CopyName"]) = (server, name);
            message += $"\nThe server {server} saved the replaced state. To undo: konsulctl snapshot restore --copy {name}";
        }

        return new CommandResult { Data = data, Names = [source], Message = message };
    }

    private static string? HeaderOf(ApiResponse response, string header) =>
        response.Header(header) is { Length: > 0 } value ? TableView.Printable(Uri.UnescapeDataString(value)) : null;
}
