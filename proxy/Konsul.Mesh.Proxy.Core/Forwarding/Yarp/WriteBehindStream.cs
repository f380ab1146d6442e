using System.Buffers;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Keeps a slow receiver from holding YARP's 64 KiB copy buffer, which the buffer budget cannot count. YARP keeps that buffer during a
/// write, but not during the zero-byte read that follows. So a write returns at once with a small copy, and the source of the copy calls
/// <see cref="WaitAsync"/> before each read.
/// </summary>
/// <param name="inner">Not owned. It must need no flush.</param>
/// <param name="budget">While it has plenty of room, writes pass through.</param>
internal sealed class WriteBehindStream(Stream inner, BufferBudget budget) : WriteOnlyStream
{
    private IMemoryOwner<byte>? _block;
    private Task _write = Task.CompletedTask;
    private int _copySize;

    public Stream Inner => inner;

    /// <returns>The maximum size of the next write.</returns>
    /// <exception cref="WriteException">The last write failed.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<int> WaitAsync()
    {
        try
        {
            await _write;
        }
        catch (Exception e)
        {
            throw new WriteException(e);
        }

        _block?.Dispose();
        _block = null;
        return _copySize = budget.CopySize;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_copySize == BlockPool.BulkBlock)
        {
            return inner.WriteAsync(buffer, cancellationToken);
        }

        _block = budget.Pool.Rent(buffer.Length);
        buffer.CopyTo(_block.Memory);
        _write = inner.WriteAsync(_block.Memory[..buffer.Length], cancellationToken).AsTask();
        return _write.IsCompleted ? new ValueTask(_write) : ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>A failed write, reported by the next read.</summary>
    internal sealed class WriteException(Exception cause) : IOException("Writing the body failed.", cause);
}
