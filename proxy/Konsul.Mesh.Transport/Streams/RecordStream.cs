using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Streams;

/// <summary>
/// Batches TLS records into fewer transport calls, because <see cref="System.Net.Security.SslStream"/> reads and writes one record of at
/// most 16 KiB at a time. Holds a buffer only while it contains data.
/// </summary>
/// <param name="inner">Owned.</param>
internal sealed class RecordStream(Stream inner, BufferBudget budget) : DuplexStream
{
    private const int Size = BlockPool.LargestBlock;
    private const int HeaderLength = 5;
    private const int MaxPlaintext = 16 * 1024;

    /// <summary>More than a record's header, MAC and padding.</summary>
    private const int RecordOverhead = 128;

    /// <summary>Small reads in a row, after which a smaller block is used.</summary>
    private const int ShrinkAfter = 16;

    private Block? _read;
    private int _start;
    private int _end;
    private int _readSize = BlockPool.SmallBlock;
    private int _smallReads;
    private Block? _written;
    private int _count;
    private int _writeSize = Size;

    /// <summary>Whether records are kept until <see cref="SendAsync"/>, or until there is no room.</summary>
    public bool Gathers { get; set; }

    public bool HasUnread => _read is not null;

    /// <summary>
    /// Whether the last read returned exactly one record. Ciphertext that starts within a record passes for one with a chance of 2^-40.
    /// </summary>
    public bool WasOneRecord { get; private set; }

    /// <summary>Sets <see cref="Gathers"/>, and sizes the buffer for the records of this many bytes.</summary>
    public void Gather(int plaintext) =>
        (Gathers, _writeSize) = (true, (int)Math.Min(Size, plaintext + ((1L + (plaintext / MaxPlaintext)) * RecordOverhead)));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _read is not null ? new ValueTask<int>(Take(buffer))
        : buffer.IsEmpty ? inner.ReadAsync(buffer, cancellationToken)
        : ReadAheadAsync(buffer, cancellationToken);

    /// <summary>Reads ahead. Call only while the buffer is empty.</summary>
    public ValueTask<int> FillAsync(CancellationToken cancellation) => ReadAheadAsync(Memory<byte>.Empty, cancellation);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!Gathers)
        {
            return inner.WriteAsync(buffer, cancellationToken);
        }

        if (buffer.Length > (_written?.Bytes.Length ?? Size) - _count)
        {
            return FlushAndWriteAsync(buffer, cancellationToken);
        }

        _written ??= budget.Pool.RentBlock(Math.Max(_writeSize, buffer.Length));
        buffer.Span.CopyTo(_written.Bytes.AsSpan(_count));
        _count += buffer.Length;
        return ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => SendAsync(cancellationToken).AsTask();

    /// <summary>Sends the buffered records.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask SendAsync(CancellationToken cancellationToken)
    {
        if (_written is not { } written)
        {
            return;
        }

        var count = _count;
        (_written, _count) = (null, 0);
        await inner.WriteAsync(written.Bytes.AsMemory(0, count), cancellationToken);

        // Release only on success: a failed write may still be reading the buffer.
        written.Dispose();
    }

    /// <summary>For the alert that says why a handshake failed.</summary>
    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    public override async ValueTask DisposeAsync()
    {
        await inner.DisposeAsync();
        await base.DisposeAsync();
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
        if (destination.IsEmpty)
        {
            return 0;
        }

        var bytes = _read!.Bytes.AsSpan(_start, Math.Min(destination.Length, _end - _start));
        bytes.CopyTo(destination.Span);

        // application_data, and the version that TLS 1.2 and 1.3 share (RFC 8446 section 5.1).
        WasOneRecord = bytes is [23, 3, 3, _, _, ..] && BinaryPrimitives.ReadUInt16BigEndian(bytes[3..]) == bytes.Length - HeaderLength;
        _start += bytes.Length;
        if (_start == _end)
        {
            _read.Dispose();
            _read = null;
        }

        return bytes.Length;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAheadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        var read = budget.Pool.RentBlock(Math.Min(_readSize, 2 * budget.ChunkSize));
        var count = await inner.ReadAsync(read.Memory, cancellation);
        if (count == 0)
        {
            read.Dispose();
            return 0;
        }

        Resize(count);
        (_read, _start, _end) = (read, 0, count);
        return Take(buffer);
    }

    /// <summary>All connections that are ready in one turn of a loop hold a block at once, so only bulk transfers get large ones.</summary>
    private void Resize(int received)
    {
        _smallReads = received < _readSize / 4 ? _smallReads + 1 : 0;
        if (received == _readSize)
        {
            _readSize = Math.Min(Size, _readSize * 4);
        }
        else if (_smallReads == ShrinkAfter)
        {
            (_readSize, _smallReads) = (Math.Max(BlockPool.SmallBlock, _readSize / 2), 0);
        }
    }

    private async ValueTask FlushAndWriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation)
    {
        await SendAsync(cancellation);
        await (buffer.Length > Size ? inner : this).WriteAsync(buffer, cancellation);
    }
}
