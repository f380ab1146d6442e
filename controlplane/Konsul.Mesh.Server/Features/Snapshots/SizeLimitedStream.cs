namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Limits the bytes read, so that a decompression bomb cannot exhaust memory.</summary>
internal sealed class SizeLimitedStream(Stream inner) : Stream
{
    private const int MaxExtendedHeader = 64 * 1024;
    private readonly byte[] _block = new byte[512];
    private long _position;

    /// <summary>Bytes that may still be read.</summary>
    public long Budget { get; set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = await inner.ReadAsync(buffer, cancellationToken);
        return Spend(buffer.Span[..read]);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => Spend(buffer.AsSpan(offset, inner.Read(buffer, offset, count)));

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private int Spend(ReadOnlySpan<byte> read)
    {
        // The budget is larger only inside the state, whose content may look like anything.
        for (var i = 0; Budget <= MaxExtendedHeader && i < read.Length; i++)
        {
            var at = (int)((_position + i) % _block.Length);
            _block[at] = read[i];
            if (at == _block.Length - 1 && IsOversizedExtendedHeader())
                throw new SnapshotRefusedException("the archive exceeds the size limit when decompressed: a tar header is too large");
        }

        (_position, Budget) = (_position + read.Length, Budget - read.Length);
        return Budget >= 0 ? read.Length : throw new SnapshotRefusedException("the archive exceeds the size limit when decompressed");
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
