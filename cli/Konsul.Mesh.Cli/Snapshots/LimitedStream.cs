namespace Konsul.Mesh.Cli.Snapshots;

/// <summary>
/// Limits the bytes read from a stream. A small gzip input can expand to gigabytes of tar headers, which the tar reader buffers.
/// </summary>
internal sealed class LimitedStream(Stream source) : Stream
{
    /// <summary>Bytes that may still be read.</summary>
    public long Remaining { get; set; }

    /// <summary>Bytes read so far.</summary>
    public long Total { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override int Read(Span<byte> buffer) => Charge(source.Read(buffer));

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Charge(await source.ReadAsync(buffer, cancellationToken));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int Charge(int read)
    {
        Total += read;
        Remaining -= read;
        return Remaining >= 0 ? read : throw new InvalidDataException("an archive entry is too large");
    }
}
