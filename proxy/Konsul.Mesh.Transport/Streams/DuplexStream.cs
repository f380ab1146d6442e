using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Streams;

/// <summary>The base of asynchronous, full-duplex, non-seekable streams.</summary>
public abstract class DuplexStream : SequentialStream
{
    public override bool CanRead => true;

    public override bool CanWrite => true;

    public abstract override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default);

    public abstract override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();
}
