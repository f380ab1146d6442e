using System.Buffers;
using System.Runtime.InteropServices;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>The unconsumed bytes of a <see cref="PrefetchPipeReader"/>. Guarded by the reader.</summary>
internal sealed class ReadChain(BlockPool pool)
{
    private const int MinFree = 1024;
    private ReadSegment? _head;
    private ReadSegment? _tail;
    private ReadSegment? _spare;
    private int _offset;
    private bool _bulk;

    /// <summary>Whether the chain has no blocks.</summary>
    public bool IsEmpty => _tail is null;

    /// <summary>Where the next bytes go.</summary>
    public Memory<byte> Free => _tail!.Free;

    public ReadOnlySequence<byte> Bytes => _head is null ? ReadOnlySequence<byte>.Empty : new ReadOnlySequence<byte>(_head, _offset, _tail!, _tail!.Filled);

    /// <summary>Bytes that are known to follow, which sizes the next block.</summary>
    public long Expected { get; set; }

    /// <summary>Whether the next bytes are likely to exceed a small block.</summary>
    public bool ExpectsMore => _bulk || Expected > BlockPool.SmallBlock;

    /// <summary>Takes the first block with all its unread bytes, if their number is within the range.</summary>
    /// <param name="min">At least 1.</param>
    /// <param name="max">The most that the caller may consume.</param>
    /// <param name="keepsTail">A receive may be writing to the last block.</param>
    public (IMemoryOwner<byte> Block, Memory<byte> Bytes)? TakeFirst(int min, long max, bool keepsTail)
    {
        if (_head is not { } first || first.Filled - _offset < min || first.Filled - _offset > max || (keepsTail && first == _tail))
        {
            return null;
        }

        var taken = (first.TakeBlock(), MemoryMarshal.AsMemory(first.Memory[_offset..]));
        (_head, _offset) = (first.Following, 0);
        first.Release();
        if (_head is null)
        {
            (_tail, _spare) = (null, first);
        }

        return taken;
    }

    public void MakeRoom()
    {
        if (_tail is not { Free.Length: >= MinFree })
        {
            var wanted = Math.Max(Expected, _bulk ? BlockPool.LargeBlock : BlockPool.SmallBlock);
            Append(pool.RentBlock((int)Math.Min(wanted, pool.ChunkSize)));
        }
    }

    /// <summary>Takes over a block whose first bytes have been received. <see cref="Add"/> follows.</summary>
    public void Adopt(Block block, int count)
    {
        // A client that sends byte by byte must not hold a block for each.
        if (_tail is not null && block.Memory[..count].TryCopyTo(_tail.Free))
        {
            block.Dispose();
        }
        else
        {
            Append(block);
        }
    }

    public void Add(int count)
    {
        // A full block suggests that more data follows.
        _bulk = count == _tail!.Free.Length;
        if (_tail.Filled == 0 && count <= BlockPool.SmallestBlock && pool.IsCrowded)
        {
            // A request keeps its block until its response is complete.
            var smaller = pool.Rent(count);
            _tail.Free[..count].CopyTo(smaller.Memory);
            _tail.Replace(smaller);
        }

        _tail.Grow(count);
    }

    public bool EndsAt(SequencePosition position) =>
        _tail is null || (ReferenceEquals(position.GetObject(), _tail) && position.GetInteger() == _tail.Filled);

    /// <param name="keepsTail">A receive may be writing to the last block.</param>
    public void ReleaseUntil(SequencePosition position, bool keepsTail)
    {
        if (position.GetObject() is not ReadSegment to)
        {
            return;
        }

        while (_head is not null && !ReferenceEquals(_head, to))
        {
            var next = _head.Following;
            _head.Release();
            _head = next;
        }

        _offset = position.GetInteger();
        if (_head is not null && !keepsTail && ReferenceEquals(_head, _tail) && _offset == _tail.Filled)
        {
            _head.Release();
            _spare = _head;
            _head = _tail = null;
        }
    }

    public void Release()
    {
        for (var segment = _head; segment is not null; segment = segment.Following)
        {
            segment.Release();
        }

        _head = _tail = _spare = null;
    }

    private void Append(Block block)
    {
        var next = _spare ?? new ReadSegment();
        _spare = null;
        next.Use(block);
        if (_tail is null)
        {
            (_head, _offset) = (next, 0);
        }
        else
        {
            _tail.Append(next);
        }

        _tail = next;
    }
}
