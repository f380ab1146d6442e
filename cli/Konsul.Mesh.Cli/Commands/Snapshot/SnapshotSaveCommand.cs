using System.CommandLine;
using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Cli.Snapshots;

namespace Konsul.Mesh.Cli.Commands.Snapshot;

/// <summary>The file appears under its name when it is whole and verified, or not at all. Only its owner can read it: it holds
/// secrets.</summary>
internal static class SnapshotSaveCommand
{
    private static readonly OutputFileOption Output = new();
    private static readonly Argument<string?> Destination = new("file")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = SnapshotCommands.File.Description,
    };

    public static Command Create(CliEnvironment environment)
    {
        var command = new Command("save", "Save a snapshot of the server state; --timeout is an idle timeout")
        {
            Destination, Output, SnapshotCommands.Copy,
        };
        return command.Runs(environment, RunAsync);
    }

    private static string PathOf(Invocation run) => Output.Files(run.Parse).Append(run.Value(Destination)).OfType<string>().ToArray() switch
    {
        [] => throw new CliException(CliExit.Usage, "Required argument missing for command: 'save'; see konsulctl snapshot save --help"),
        [""] => throw new CliException(CliExit.Usage, "the file name must not be empty"),
        [var path] => path,
        var paths => throw new CliException(CliExit.Usage, $"the file is specified twice: \"{paths[0]}\" and \"{paths[1]}\""),
    };

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var path = PathOf(run);
        SnapshotMeta meta;
        try
        {
            meta = await SaveAsync(run, path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.Failed, $"cannot write {path}: {e.Message}");
        }

        var data = meta.ToJson();
        data["File"] = path;
        return new CommandResult
        {
            Data = data,
            Names = [path],
            Message = string.Create(CultureInfo.InvariantCulture, $"Saved index {meta.Index} to {path}.")
                + (meta.IsConsul ? $"\n{path} {SnapshotMeta.ConsulHint}" : ""),
        };
    }

    private static async Task<SnapshotMeta> SaveAsync(Invocation run, string path)
    {
        // Each save has its own partial file, so neither a concurrent save nor the remains of a killed one are in its way.
        var partial = $"{path}.{Guid.NewGuid():N}.new";
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
            Options = FileOptions.Asynchronous,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var file = new FileStream(partial, options);
        try
        {
            // Windows neither renames nor deletes a file that is open.
            SnapshotMeta meta;
            await using (file)
            {
                meta = await DownloadAsync(run, file);
                file.Flush(flushToDisk: true);
            }

            File.Move(partial, path, overwrite: true);
            return meta;
        }
        catch
        {
            File.Delete(partial);
            throw;
        }
    }

    private static async Task<SnapshotMeta> DownloadAsync(Invocation run, FileStream file)
    {
        if (SnapshotCommands.CopyRouteOf(run) is { } copy)
        {
            (await run.Api.DownloadAsync(copy, file, run.Progress, run.Cancellation)).Found(SnapshotCommands.CopiesFeature);
        }
        else if (!(await run.Api.DownloadAsync(SnapshotCommands.Path, file, run.Progress, run.Cancellation)).IsFound)
        {
            throw SnapshotCommands.NotFound();
        }

        file.Position = 0;
        try
        {
            return await SnapshotFile.VerifyAsync(file, run.Progress, run.Cancellation);
        }
        catch (InvalidDataException e)
        {
            throw new CliException(CliExit.Failed, $"the server sent an invalid snapshot: {e.Message.TrimEnd('.')}");
        }
    }
}
