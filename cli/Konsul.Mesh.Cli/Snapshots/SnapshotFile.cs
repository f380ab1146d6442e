using Konsul.Mesh.Formats;

namespace Konsul.Mesh.Cli.Snapshots;

/// <summary>A snapshot file that was verified when opened.</summary>
internal sealed record SnapshotFile(FileStream Stream, SnapshotMeta Meta) : IAsyncDisposable
{
    /// <exception cref="CliException"><see cref="CliExit.BadFile"/>: it cannot be read, or is not a complete snapshot.</exception>
    public static async Task<SnapshotFile> OpenAsync(string path, Action progress, CancellationToken cancellation)
    {
        FileStream? stream = null;
        try
        {
            stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 1, useAsync: true);
            if (!stream.CanSeek)
            {
                throw new InvalidDataException("not a regular file");
            }

            var meta = await VerifyAsync(stream, progress, cancellation);
            stream.Position = 0;
            var whole = new SnapshotFile(stream, meta);
            stream = null;
            return whole;
        }
        catch (InvalidDataException e)
        {
            throw new CliException(CliExit.BadFile, $"{path} is not a valid snapshot: {e.Message.TrimEnd('.')}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {path}: {e.Message}");
        }
        finally
        {
            if (stream is not null)
            {
                await stream.DisposeAsync();
            }
        }
    }

    /// <param name="archive">Seekable, and positioned at its start.</param>
    /// <exception cref="InvalidDataException">Not a snapshot, incomplete, or altered. The message never quotes the content.</exception>
    public static async Task<SnapshotMeta> VerifyAsync(Stream archive, Action progress, CancellationToken cancellation)
    {
        try
        {
            var reader = new SnapshotArchive(archive, Error) { VerifiesEnd = true, Progress = progress };
            var (json, size, isConsul) = await reader.ReadAsync(System.IO.Stream.Null, cancellation);
            var meta = SnapshotMeta.Parse(json) with { IsConsul = isConsul };
            return meta.Size == size
                ? meta
                : throw new InvalidDataException($"the size of {SnapshotArchive.State} does not match {SnapshotArchive.Meta}");
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException or ArgumentException or InvalidOperationException
            or OverflowException)
        {
            throw new InvalidDataException("not a gzipped tar archive, or truncated");
        }
        catch (OutOfMemoryException)
        {
            // TarReader allocates the size that an extended header declares before it reads any of it.
            throw Error(ArchiveFault.HeaderTooLarge, "");
        }
    }

    public ValueTask DisposeAsync() => Stream.DisposeAsync();

    private static InvalidDataException Error(ArchiveFault fault, string entry) => new(fault switch
    {
        ArchiveFault.UnexpectedEntry => $"unexpected or duplicate archive entry; expected {SnapshotArchive.Entries}",
        ArchiveFault.MissingEntry => $"missing archive entry; expected {SnapshotArchive.Entries}",
        ArchiveFault.ChecksumMismatch => $"checksum mismatch for {entry}",
        _ => "an archive entry is too large",
    });
}
