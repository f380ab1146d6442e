using System.Buffers;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Streams;

/// <summary>
/// Between TLS and a connection: <see cref="System.Net.Security.SslStream"/> reads and writes one record at a time, of 16 KiB at most. Here several come by one call and go by one.
/// Holds a buffer only while there is something in it.
/// </summary>
/// <param name="inner">Owned.</param>
internal sealed class RecordStream(Stream inner) : DuplexStream
{
    private const int Size = 128 * 1024;
    private byte[]? _read;
    private int _start;
    private int _end;
    private byte[]? _written;
    private int _count;

    /// <summary>Whether records are kept until <see cref="SendAsync"/>, or until there is no room.</summary>
    public bool Gathers { get; set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_read is not null)
        {
            return new ValueTask<int>(Take(buffer));
        }

        return buffer.IsEmpty || buffer.Length >= Size ? inner.ReadAsync(buffer, cancellationToken) : ReadAheadAsync(buffer, cancellationToken);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!Gathers)
        {
            return inner.WriteAsync(buffer, cancellationToken);
        }

        if (buffer.Length > Size - _count)
        {
            return FlushAndWriteAsync(buffer, cancellationToken);
        }

        _written ??= ArrayPool<byte>.Shared.Rent(Size);
        buffer.CopyTo(_written.AsMemory(_count));
        _count += buffer.Length;
        return ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => SendAsync(cancellationToken).AsTask();

    /// <summary>Sends what was kept.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask SendAsync(CancellationToken cancellationToken)
    {
        if (_written is not { } written)
        {
            return;
        }

        var count = _count;
        (_written, _count) = (null, 0);
        await inner.WriteAsync(written.AsMemory(0, count), cancellationToken).ConfigureAwait(false);

        // Only here: what failed may still be read.
        ArrayPool<byte>.Shared.Return(written);
    }

    /// <summary>For the alert that says why a handshake failed.</summary>
    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    public override async ValueTask DisposeAsync()
    {
        await inner.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private int Take(Memory<byte> destination)
    {
        var count = Math.Min(destination.Length, _end - _start);
        _read.AsMemory(_start, count).CopyTo(destination);
        _start += count;
        if (_start == _end)
        {
            ArrayPool<byte>.Shared.Return(_read!);
            _read = null;
        }

        return count;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAheadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        var read = ArrayPool<byte>.Shared.Rent(Size);
        var count = await inner.ReadAsync(read, cancellation).ConfigureAwait(false);
        if (count == 0)
        {
            ArrayPool<byte>.Shared.Return(read);
            return 0;
        }

        (_read, _start, _end) = (read, 0, count);
        return Take(buffer);
    }

    private async ValueTask FlushAndWriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation)
    {
        await SendAsync(cancellation).ConfigureAwait(false);
        await (buffer.Length > Size ? inner : this).WriteAsync(buffer, cancellation).ConfigureAwait(false);
    }
}
