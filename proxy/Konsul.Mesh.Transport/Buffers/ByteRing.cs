namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Received bytes that were not read yet, in a chain of pooled blocks. It grows without copying, and frees each block as it drains.
/// </summary>
public sealed class ByteRing : BufferHolder
{
    private Block? _head;
    private Block? _tail;

    /// <summary>Offsets in the first and in the last block.</summary>
    private int _start;
    private int _end;

    private BufferBudget? _budget;
    private IResettable? _owner;

    public int Count { get; private set; }

    private protected override bool MayHoldData => Count >= BufferHolders.MinBytes;

    /// <summary>Lets the budget reset the owner if it stops reading while memory is short.</summary>
    public void Attach(BufferBudget budget, IResettable owner)
    {
        if (budget.IsLimited)
        {
            (_budget, _owner) = (budget, owner);
        }
    }

    public void Append(ReadOnlySpan<byte> bytes, BlockPool pool)
    {
        while (!bytes.IsEmpty)
        {
            if (_tail is null || _end == _tail.Bytes.Length)
            {
                var next = pool.RentBlock(Math.Min(Count + bytes.Length, BlockPool.LargeBlock));
                _tail?.Next = next;
                (_head, _tail, _end) = (_head ?? next, next, 0);
            }

            var count = Math.Min(bytes.Length, _tail.Bytes.Length - _end);
            bytes[..count].CopyTo(_tail.Bytes.AsSpan(_end));
            bytes = bytes[count..];
            _end += count;
            Count += count;
        }

        if (_budget is not null && MayHoldData)
        {
            Track(_budget);
        }
    }

    /// <returns>How many bytes were taken.</returns>
    public int Take(Span<byte> destination)
    {
        var total = Math.Min(Count, destination.Length);
        for (destination = destination[..total]; !destination.IsEmpty;)
        {
            var count = Math.Min(destination.Length, _head!.Bytes.Length - _start);
            _head.Bytes.AsSpan(_start, count).CopyTo(destination);
            destination = destination[count..];
            _start += count;
            Count -= count;
            if (Count == 0 || _start == _head.Bytes.Length)
            {
                ReleaseHead();
            }
        }

        MarkProgress();
        return total;
    }

    /// <summary>Copies the first bytes without taking them.</summary>
    /// <returns>How many were copied.</returns>
    public int Peek(Span<byte> destination)
    {
        var total = Math.Min(Count, destination.Length);
        var start = _start;
        destination = destination[..total];
        for (var block = _head; !destination.IsEmpty; block = block.Next)
        {
            var count = Math.Min(destination.Length, block!.Bytes.Length - start);
            block.Bytes.AsSpan(start, count).CopyTo(destination);
            destination = destination[count..];
            start = 0;
        }

        return total;
    }

    public void Clear()
    {
        while (_head is not null)
        {
            ReleaseHead();
        }

        Count = 0;
    }

    internal override bool TryReset() => _owner!.TryReset();

    internal override int Measure() => Count;

    private void ReleaseHead()
    {
        var drained = _head!;
        (_head, _start) = (drained.Next, 0);
        _tail = _head is null ? null : _tail;
        drained.Dispose();
    }
}
