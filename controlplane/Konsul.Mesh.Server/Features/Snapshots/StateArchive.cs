using System.Buffers;
using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Formats;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>The state in a <see cref="SnapshotArchive"/>. Its size precedes it, and its hash follows it.</summary>
internal static class StateArchive
{
    /// <summary>
    /// Consul's CLI needs a number in <c>Version</c>. Consul's servers restore only versions 0 and 1, so with this one they reject the
    /// archive before they try to load a state that they cannot decode.
    /// </summary>
    private const int ArchiveVersion = 1000;

    /// <param name="term">The log's term, for the metadata.</param>
    public static async Task WriteAsync(StateView view, ulong term, string version, Stream destination, CancellationToken cancellation)
    {
        // The pieces of a running restore could double the size of the archive.
        var saved = view.Cluster.Staged is null ? view : StateStore.Preview(view, [StagePiece.DropAll]).View!;
        var (length, hash) = await StateContent.MeasureAsync(saved, cancellation);
        await using var content = new StateContent(saved, length);
        await SnapshotArchive.WriteAsync(MetaOf(view, term, version, length), content, hash, destination, cancellation);
    }

    /// <summary>Unpacks and verifies an archive.</summary>
    /// <returns>The state, in a temporary file that is deleted on close.</returns>
    /// <exception cref="SnapshotRefusedException">Not such an archive, incomplete, or altered.</exception>
    public static async Task<FileStream> ReadAsync(Stream archive, string scratch, long maxBytes, CancellationToken cancellation)
    {
        var state = ScratchFile(scratch);
        try
        {
            var reader = new SnapshotArchive(archive, (fault, entry) => Error(fault, entry, maxBytes)) { MaxStateBytes = maxBytes };
            if ((await reader.ReadAsync(state, cancellation)).IsConsul)
            {
                throw new SnapshotRefusedException(
                    "this is a Consul snapshot, which Konsul cannot restore; "
                    + "copy the data from a running Consul with \"konsulctl migrate --from URL\"");
            }

            var verified = state;
            verified.Position = 0;
            state = null;
            return verified;
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw new SnapshotRefusedException($"not a gzip-compressed tar archive: {e.Message}");
        }
        finally
        {
            if (state is not null)
                await state.DisposeAsync();
        }
    }

    /// <summary>Reads only the metadata. The cluster is null in an archive of an earlier release; an unreadable one has index 0.</summary>
    public static (string? Cluster, ulong Index) ReadOrigin(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            var meta = new SnapshotArchive(file, (_, _) => new InvalidDataException()).ReadMeta();
            return ((string?)meta?["ClusterID"], (ulong?)meta?["Index"] ?? 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or FormatException
            or JsonException or InvalidOperationException or ArgumentException or OverflowException)
        {
            return default;
        }
    }

    private static SnapshotRefusedException Error(ArchiveFault fault, string entry, long maxBytes) => new(fault switch
    {
        ArchiveFault.UnexpectedEntry => $"unexpected file in the archive: {JsonValues.Shown(entry)}",
        ArchiveFault.MissingEntry => $"the archive must contain {SnapshotArchive.Entries}",
        ArchiveFault.ChecksumMismatch => $"checksum mismatch for {entry}: the archive is corrupt or truncated",
        ArchiveFault.StateTooLarge => $"an entry is larger than {maxBytes} bytes",
        ArchiveFault.HeaderTooLarge => "the archive exceeds the size limit when decompressed: a tar header is too large",
        _ => "the archive exceeds the size limit when decompressed",
    });

    private static byte[] MetaOf(StateView view, ulong term, string version, long size)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var w = new Utf8JsonWriter(buffer))
        {
            w.WriteStartObject();
            w.WriteString("ID", $"{term}-{view.Index}");
            w.WriteNumber("Index", view.Index);
            w.WriteNumber("Term", term);
            w.WriteNumber("Version", ArchiveVersion);
            w.WriteString("KonsulVersion", version);
            w.WriteNumber("Size", size);
            w.WriteString("ClusterID", view.Ca?.ClusterId.ToString());
            w.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Deleted on close. Only the owner can read it: it holds secrets.</summary>
    public static FileStream ScratchFile(string directory)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
            Options = FileOptions.DeleteOnClose | FileOptions.Asynchronous,
            BufferSize = 128 * 1024,
        };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(Path.Combine(directory, Path.GetRandomFileName()), options);
    }
}
