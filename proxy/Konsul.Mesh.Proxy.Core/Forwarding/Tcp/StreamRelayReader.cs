using System.Buffers;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Reads a relayed TLS, kmux or upgraded stream. It waits with zero-byte reads and takes all that is available.</summary>
internal sealed class StreamRelayReader(Stream source, BufferBudget budget) : IRelayReader
{
    private IMemoryOwner<byte>? _block;
    private int _count;
    private bool _hasEnded;

    /// <summary>The zero-byte read that ended the last chunk by not completing, or the error that ended it.</summary>
    private ValueTask<int>? _waiting;

    public ReadOnlySpan<byte> Chunk => _block is null ? [] : _block.Memory.Span[.._count];

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<int> ReadAsync(CancellationToken cancellation)
    {
        Dispose();
        if (_hasEnded)
        {
            return 0;
        }

        if (_waiting is not null || !IsReadable(cancellation))
        {
            await _waiting!.Value;
        }

        var size = Math.Min(IRelayReader.MaxCopiedChunk, budget.ChunkSize);
        var buffer = (_block = budget.Pool.Rent(size)).Memory[..size];
        try
        {
            do
            {
                var read = await source.ReadAsync(buffer[_count..], cancellation);
                (_count, _hasEnded) = (_count + read, read == 0);
            }
            while (!_hasEnded && IsReadable(cancellation) && _count < buffer.Length);
        }
        catch (IOException e) when (_count > 0)
        {
            // The data before the error is delivered first.
            _waiting = new ValueTask<int>(Task.FromException<int>(e));
        }

        return _count;
    }

    public ValueTask WriteToAsync(Stream destination, CancellationToken cancellation) =>
        destination.WriteAsync(_block!.Memory[.._count], cancellation);

    public void Dispose()
    {
        _block?.Dispose();
        (_block, _count) = (null, 0);
    }

    private bool IsReadable(CancellationToken cancellation)
    {
        var waiting = source.ReadAsync(Memory<byte>.Empty, cancellation);
        _waiting = waiting;
        return waiting.IsCompletedSuccessfully;
    }
}
