namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>Limits the bytes that a peer can send before it authenticates.</summary>
internal sealed class LimitedStream(Stream inner, int limit) : Stream
{
    private long _left = limit;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Removes the limit after authentication.</summary>
    public void Lift() => Volatile.Write(ref _left, long.MaxValue);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = await inner.ReadAsync(buffer, cancellationToken);
        return Interlocked.Add(ref _left, -read) >= 0
            ? read
            : throw new PeerProtocolException(PeerFault.TooMuchBeforeProof,
                $"The peer sent more than {limit} bytes before authenticating.");
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        inner.WriteAsync(buffer, offset, count, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException(
        "Only asynchronous reads are supported.");

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException(
        "Only asynchronous writes are supported.");

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
