using System.IO.Compression;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Formats;

/// <summary>Decompresses a tar archive within limits, so that a decompression bomb cannot exhaust memory.</summary>
internal sealed class LimitedTarStream(Stream gzip, Func<ArchiveFault, string, Exception> error) : LimitedStream(
    new GZipStream(gzip, CompressionMode.Decompress, leaveOpen: true), MaxSmallEntry, () => error(ArchiveFault.EntryTooLarge, ""))
{
    /// <summary>In bytes, with the entry's headers.</summary>
    public const int MaxSmallEntry = 64 * 1024;

    private readonly byte[] _block = new byte[512];

    public long BytesRead { get; private set; }

    protected override int Charge(ReadOnlySpan<byte> read)
    {
        // The limit is larger only inside the state, whose content may look like anything.
        for (var i = 0; Remaining <= MaxSmallEntry && i < read.Length; i++)
        {
            var at = (int)((BytesRead + i) % _block.Length);
            _block[at] = read[i];
            if (at == _block.Length - 1 && IsOversizedExtendedHeader())
                throw error(ArchiveFault.HeaderTooLarge, "");
        }

        BytesRead += read.Length;
        return base.Charge(read);
    }

    /// <summary>TarReader allocates the size that a PAX or GNU long-name header declares before it reads any of it.</summary>
    private bool IsOversizedExtendedHeader()
    {
        if (!"xgLK"u8.Contains(_block[156]) || !_block.AsSpan(257).StartsWith("ustar"u8))
            return false;

        // Six octal digits are less than 256 KiB; a base-256 size starts with 0x80.
        return _block[124] >= 0x80 || _block.AsSpan(124, 12).Trim(" \0"u8).TrimStart((byte)'0').Length > 6;
    }
}
