using System.Buffers.Binary;
using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Formats;

/// <summary>A gzip'd tar of <c>meta.json</c>, <c>state.bin</c> and <c>SHA256SUMS</c>, the layout of Consul's archives.</summary>
/// <param name="error">Creates the exception for a fault and its entry's name, which is untrusted.</param>
public sealed class SnapshotArchive(Stream archive, Func<ArchiveFault, string, Exception> error)
{
    public const string Meta = "meta.json";
    public const string State = "state.bin";
    public const string Entries = $"{Meta}, {State} and {Sums}";
    private const string Sums = "SHA256SUMS";

    /// <summary>How Consul's <c>state.bin</c> begins: a MessagePack map with the one key <c>LastIndex</c>.</summary>
    private static readonly byte[] ConsulHeader = [0x81, 0xa9, .. "LastIndex"u8];

    public long MaxStateBytes { get; init; } = long.MaxValue;

    /// <summary>Also rejects trailing data and a truncated gzip trailer. The stream must be seekable.</summary>
    public bool VerifiesEnd { get; init; }

    /// <summary>Called for each block of the state.</summary>
    public Action? Progress { get; init; }

    /// <param name="state">Has a length.</param>
    public static async Task WriteAsync(byte[] meta, Stream state, byte[] stateHash, Stream destination, CancellationToken cancellation)
    {
        var sums = $"{Convert.ToHexStringLower(SHA256.HashData(meta))}  {Meta}\n"
            + $"{Convert.ToHexStringLower(stateHash)}  {State}\n";

        await using var zipped = new GZipStream(destination, CompressionLevel.Fastest, leaveOpen: true);
        await using var tar = new TarWriter(zipped, TarEntryFormat.Pax, leaveOpen: true);
        await tar.WriteEntryAsync(Entry(Meta, new MemoryStream(meta)), cancellation);
        await tar.WriteEntryAsync(Entry(State, state), cancellation);
        await tar.WriteEntryAsync(Entry(Sums, new MemoryStream(Encoding.ASCII.GetBytes(sums))), cancellation);
    }

    /// <summary>Reads the metadata without verifying it; null unless it is the first entry.</summary>
    public JsonNode? ReadMeta()
    {
        using var tar = new TarReader(new LimitedTarStream(archive, error));
        return tar.GetNextEntry() is { Name: Meta, DataStream: { } data } ? JsonNode.Parse(data) : null;
    }

    /// <summary>Verifies the archive in constant memory, and copies its state. The gzip and tar readers' exceptions propagate.</summary>
    public async Task<(byte[] Meta, long StateSize, bool IsConsul)> ReadAsync(Stream destination, CancellationToken cancellation)
    {
        var small = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        (byte[]? Hash, long Size, bool IsConsul) state = default;
        await using var limited = new LimitedTarStream(archive, error);
        await using var tar = new TarReader(limited, leaveOpen: true);
        while (await tar.GetNextEntryAsync(copyData: false, cancellation) is { } entry)
        {
            if (entry is { Name: State, DataStream: not null } && state.Hash is null)
            {
                limited.Remaining = long.MaxValue;
                state = await CopyStateAsync(entry.DataStream, destination, cancellation);
            }
            else if (entry is { Name: Meta or Sums, DataStream: not null } && !small.ContainsKey(entry.Name))
            {
                using var content = new MemoryStream();
                await entry.DataStream.CopyToAsync(content, cancellation);
                small[entry.Name] = content.ToArray();
            }
            else
            {
                throw error(ArchiveFault.UnexpectedEntry, entry.Name);
            }

            limited.Remaining = LimitedTarStream.MaxSmallEntry;
        }

        if (state.Hash is null || !small.TryGetValue(Meta, out var meta) || !small.TryGetValue(Sums, out var sums))
            throw error(ArchiveFault.MissingEntry, "");
        if (VerifiesEnd)
            await VerifyEndAsync(limited, cancellation);
        var listed = Encoding.ASCII.GetString(sums).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(l => l.Split("  ", 2)).Where(l => l.Length == 2).ToLookup(l => l[1], l => l[0], StringComparer.Ordinal);
        foreach (var (name, hash) in new[] { (Meta, SHA256.HashData(meta)), (State, state.Hash) })
        {
            if (!listed[name].Contains(Convert.ToHexString(hash), StringComparer.OrdinalIgnoreCase))
                throw error(ArchiveFault.ChecksumMismatch, name);
        }

        return (meta, state.Size, state.IsConsul);
    }

    private async Task<(byte[] Hash, long Size, bool IsConsul)> CopyStateAsync(Stream data, Stream copy, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (block, size, isConsul) = (new byte[128 * 1024], 0L, false);
        while (await data.ReadAtLeastAsync(block, ConsulHeader.Length, throwOnEndOfStream: false, cancellation) is > 0 and var read)
        {
            isConsul |= size == 0 && block.AsSpan(0, read).StartsWith(ConsulHeader);
            size += read;
            if (size > MaxStateBytes)
                throw error(ArchiveFault.StateTooLarge, State);
            hash.AppendData(block, 0, read);
            await copy.WriteAsync(block.AsMemory(0, read), cancellation);
            Progress?.Invoke();
        }

        return (hash.GetHashAndReset(), size, isConsul);
    }

    private async Task VerifyEndAsync(LimitedTarStream limited, CancellationToken cancellation)
    {
        limited.Remaining = LimitedTarStream.MaxSmallEntry;
        var rest = new byte[4096];
        while (await limited.ReadAsync(rest, cancellation) is > 0 and var read)
        {
            if (rest.AsSpan(0, read).ContainsAnyExcept((byte)0))
                throw new InvalidDataException("unexpected data after the end of the archive");
        }

        // GZipStream does not detect truncation, so check the uncompressed size in the gzip trailer.
        var trailer = new byte[sizeof(uint)];
        archive.Seek(-trailer.Length, SeekOrigin.End);
        await archive.ReadExactlyAsync(trailer, cancellation);
        if (BinaryPrimitives.ReadUInt32LittleEndian(trailer) != unchecked((uint)limited.BytesRead))
            throw new InvalidDataException("the archive is truncated");
    }

    private static PaxTarEntry Entry(string name, Stream data) => new(TarEntryType.RegularFile, name)
    {
        DataStream = data,
        Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        ModificationTime = DateTimeOffset.UnixEpoch,
    };
}
