namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Reads through, up to a budget: what unpacks to far more than it should must not fill the memory.</summary>
internal sealed class SizeLimitedStream(Stream inner) : Stream
{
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
        var read = await inner.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        return Spend(read);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => Spend(inner.Read(buffer, offset, count));

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private int Spend(int read)
    {
        Budget -= read;
        return Budget >= 0 ? read : throw new SnapshotRefusedException("the archive exceeds the size limit when decompressed");
    }
}
