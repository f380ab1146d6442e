using System.Buffers;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Reads ahead on a connection, and replays the data and any read error to the next reader.</summary>
/// <param name="inner">Not owned.</param>
internal sealed class PeekableStream(Stream inner) : DuplexStream
{
    public const int Capacity = 8 * 1024;

    private byte[]? _buffer;
    private int _start;
    private int _end;
    private Exception? _error;

    public Stream Inner => inner;

    public ReadOnlyMemory<byte> Peeked => _buffer.AsMemory(_start, _end - _start);

    /// <summary>Whether the peer has closed or reset the connection.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Waits, without a buffer, until <see cref="PeekAsync"/> will not block.</summary>
    /// <returns>False when canceled.</returns>
    public async Task<bool> WaitAsync(CancellationToken cancellation)
    {
        try
        {
            _ = await inner.ReadAsync(Memory<byte>.Empty, cancellation);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            (_error, HasEnded) = (e, true);
        }

        return true;
    }

    /// <summary>Appends to <see cref="Peeked"/>, which must be shorter than <see cref="Capacity"/>.</summary>
    public async Task PeekAsync()
    {
        try
        {
            _buffer ??= ArrayPool<byte>.Shared.Rent(Capacity);
            var count = HasEnded ? 0 : await inner.ReadAsync(_buffer.AsMemory(_end, Capacity - _end));
            (_end, HasEnded) = (_end + count, count == 0);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            (_error, HasEnded) = (e, true);
        }
    }

    public void Skip(int count)
    {
        _start += count;
        if (_start == _end && _buffer is not null)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
            (_buffer, _start, _end) = (null, 0, 0);
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_start == _end)
        {
            return _error is null ? inner.ReadAsync(buffer, cancellationToken) : ValueTask.FromException<int>(_error);
        }

        var count = Math.Min(buffer.Length, _end - _start);
        Peeked[..count].CopyTo(buffer);
        Skip(count);
        return new ValueTask<int>(count);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);
}
