using System.Buffers;

namespace Konsul.Mesh.Raft.Host.Peers.Codec;

/// <summary>
/// Batches frames into one write. Not thread-safe. A write timeout leaves the connection unusable; to cancel a write, close the connection.
/// </summary>
internal sealed class FrameWriter(Stream stream, TimeProvider time, TimeSpan timeout) : IDisposable
{
    /// <summary>A buffer that grew beyond this for one large frame is not kept.</summary>
    private const int MaxKept = 2 * 1024 * 1024;

    private readonly CancellationTokenSource _deadline = new(Timeout.InfiniteTimeSpan, time);
    private ArrayBufferWriter<byte> _buffer = new();

    public IBufferWriter<byte> Buffer => _buffer;

    public int Written => _buffer.WrittenCount;

    public Task WriteAsync(FrameKind kind, ReadOnlySpan<byte> body)
    {
        Frame.Write(_buffer, kind, body);
        return FlushAsync();
    }

    /// <exception cref="OperationCanceledException">The peer does not read.</exception>
    public async Task FlushAsync()
    {
        _deadline.CancelAfter(timeout);
        await stream.WriteAsync(_buffer.WrittenMemory, _deadline.Token);
        _deadline.CancelAfter(Timeout.InfiniteTimeSpan);
        if (_buffer.Capacity > MaxKept)
        {
            _buffer = new ArrayBufferWriter<byte>();
        }
        else
        {
            _buffer.ResetWrittenCount();
        }
    }

    public void Dispose() => _deadline.Dispose();
}
