using System.Buffers;
using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>
/// A snapshot archive: a gzip'd tar of <c>meta.json</c>, <c>state.bin</c> and <c>SHA256SUMS</c>, the layout of Consul's archives (state.bin
/// has its own format). The state is staged in a file, because its size must precede it and its hash follows it.
/// </summary>
internal static class SnapshotArchive
{
    private const string Meta = "meta.json";
    private const string State = "state.bin";
    private const string Sums = "SHA256SUMS";
    private const int MaxSmallEntry = 64 * 1024;

    /// <summary>
    /// Consul's CLI needs a number in <c>Version</c>. Consul's servers restore only versions 0 and 1, so with this one they reject the
    /// archive before they try to load a state that they cannot decode.
    /// </summary>
    private const int ArchiveVersion = 1000;

    /// <summary>How Consul's <c>state.bin</c> begins: a MessagePack map with the one key <c>LastIndex</c>.</summary>
    private static readonly byte[] ConsulHeader = [0x81, 0xa9, .. "LastIndex"u8];

    /// <param name="term">The log's term, for the metadata.</param>
    /// <param name="scratch">Directory for a file as large as the state.</param>
    public static async Task WriteAsync(StateView view, ulong term, string version, string scratch, Stream destination, CancellationToken cancellation)
    {
        await using var file = ScratchFile(scratch);
        await Task.Run(() => StateStore.WriteSnapshot(view, file), cancellation);
        file.Position = 0;
        var meta = MetaOf(view, term, version, file.Length);
        var sums = $"{Convert.ToHexStringLower(SHA256.HashData(meta))}  {Meta}\n"
            + $"{Convert.ToHexStringLower(await SHA256.HashDataAsync(file, cancellation))}  {State}\n";
        file.Position = 0;

        await using var zipped = new GZipStream(destination, CompressionLevel.Fastest, leaveOpen: true);
        await using var tar = new TarWriter(zipped, TarEntryFormat.Pax, leaveOpen: true);
        await tar.WriteEntryAsync(Entry(Meta, new MemoryStream(meta)), cancellation);
        await tar.WriteEntryAsync(Entry(State, file), cancellation);
        await tar.WriteEntryAsync(Entry(Sums, new MemoryStream(Encoding.ASCII.GetBytes(sums))), cancellation);
    }

    /// <summary>Unpacks and verifies an archive.</summary>
    /// <returns>The state, in a temporary file that is deleted on close.</returns>
    /// <exception cref="SnapshotRefusedException">Not such an archive, incomplete, or altered.</exception>
    public static async Task<FileStream> ReadAsync(Stream archive, string scratch, long maxBytes, CancellationToken cancellation)
    {
        FileStream? state = null;
        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        string? sums = null;
        try
        {
            await using var zip = new GZipStream(archive, CompressionMode.Decompress, leaveOpen: true);
            await using var bounded = new SizeLimitedStream(zip) { Budget = MaxSmallEntry };
            await using var tar = new TarReader(bounded, leaveOpen: true);
            while (await tar.GetNextEntryAsync(copyData: false, cancellation) is { } entry)
            {
                bounded.Budget = entry.Name == State ? maxBytes + MaxSmallEntry : MaxSmallEntry;
                switch (entry)
                {
                    case { Name: State, DataStream: { } data } when state is null:
                        state = ScratchFile(scratch);
                        found[State] = await CopyAsync(data, state, maxBytes, cancellation);
                        break;
                    case { Name: Meta, DataStream: { } data } when !found.ContainsKey(Meta):
                        using (var text = new MemoryStream())
                            found[Meta] = await CopyAsync(data, text, MaxSmallEntry, cancellation);
                        break;
                    case { Name: Sums, DataStream: { } data } when sums is null:
                        using (var text = new MemoryStream())
                        {
                            await CopyAsync(data, text, MaxSmallEntry, cancellation);
                            sums = Encoding.ASCII.GetString(text.ToArray());
                        }

                        break;
                    default:
                        throw new SnapshotRefusedException($"unexpected file in the archive: {JsonValues.Shown(entry.Name)}");
                }

                bounded.Budget = MaxSmallEntry;
            }

            Verify(found, sums);
            var verified = state!;
            await RejectConsulStateAsync(verified, cancellation);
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
            using var zip = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
            using var tar = new TarReader(new SizeLimitedStream(zip) { Budget = MaxSmallEntry });
            var meta = tar.GetNextEntry() is { Name: Meta, DataStream: { } data } ? JsonNode.Parse(data) : null;
            return ((string?)meta?["ClusterID"], (ulong?)meta?["Index"] ?? 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or FormatException
            or JsonException or InvalidOperationException or ArgumentException or OverflowException or SnapshotRefusedException)
        {
            return default;
        }
    }

    private static async Task RejectConsulStateAsync(FileStream state, CancellationToken cancellation)
    {
        var header = new byte[ConsulHeader.Length];
        state.Position = 0;
        await state.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false, cancellation);
        if (header.AsSpan().SequenceEqual(ConsulHeader))
        {
            throw new SnapshotRefusedException(
                "this is a Consul snapshot, which Konsul cannot restore; "
                + "copy the data from a running Consul with \"konsulctl migrate --from URL\"");
        }
    }

    private static void Verify(Dictionary<string, string> found, string? sums)
    {
        if (sums is null || !found.ContainsKey(State) || !found.ContainsKey(Meta))
            throw new SnapshotRefusedException($"the archive must contain {Meta}, {State} and {Sums}");
        var listed = sums.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(l => l.Split("  ", 2)).Where(l => l.Length == 2)
            .ToLookup(l => l[1], l => l[0], StringComparer.Ordinal);
        foreach (var (name, hash) in found)
        {
            if (!listed[name].Contains(hash, StringComparer.OrdinalIgnoreCase))
                throw new SnapshotRefusedException($"checksum mismatch for {name}: the archive is corrupt or truncated");
        }
    }

    private static async Task<string> CopyAsync(Stream source, Stream destination, long maxBytes, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = ArrayPool<byte>.Shared.Rent(128 * 1024);
        try
        {
            long total = 0;
            int read;
            while ((read = await source.ReadAsync(buffer, cancellation)) > 0)
            {
                total += read;
                if (total > maxBytes)
                    throw new SnapshotRefusedException($"an entry is larger than {maxBytes} bytes");
                hash.AppendData(buffer, 0, read);
                await destination.WriteAsync(buffer.AsMemory(0, read), cancellation);
            }

            return Convert.ToHexStringLower(hash.GetHashAndReset());
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static PaxTarEntry Entry(string name, Stream data) =>
        new(TarEntryType.RegularFile, name) { DataStream = data, Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite, ModificationTime = DateTimeOffset.UnixEpoch };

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
    private static FileStream ScratchFile(string directory)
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
