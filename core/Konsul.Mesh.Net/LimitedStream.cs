namespace Konsul.Mesh.Net;

/// <summary>Limits the bytes read from a stream, which it owns. Asynchronous writes pass through.</summary>
public class LimitedStream(Stream inner, long limit, Func<Exception> exceeded) : SequentialStream
{
    private long _remaining = limit;

    /// <summary>Bytes that may still be read.</summary>
    public long Remaining
    {
        get => Volatile.Read(ref _remaining);
        set => Volatile.Write(ref _remaining, value);
    }

    public override bool CanRead => true;

    public override bool CanWrite => inner.CanWrite;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = await inner.ReadAsync(buffer, cancellationToken);
        return Charge(buffer.Span[..read]);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        inner.WriteAsync(buffer, offset, count, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => Charge(buffer.AsSpan(offset, inner.Read(buffer, offset, count)));

    protected virtual int Charge(ReadOnlySpan<byte> read) =>
        Interlocked.Add(ref _remaining, -read.Length) >= 0 ? read.Length : throw exceeded();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
