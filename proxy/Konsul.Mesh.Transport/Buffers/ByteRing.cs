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
    private int _reserved;
    private int _credit;

    public int Count { get; private set; }

    /// <summary>Lets the budget count reservations, and reset the owner if it stops reading while memory is short.</summary>
    public void Attach(BufferBudget budget, IResettable owner)
    {
        if (budget.IsLimited)
        {
            (_budget, _owner) = (budget, owner);
        }
    }

    /// <summary>Reserves bytes of the budget for a window's growth, whether or not they have arrived. 0 releases them.</summary>
    public void Reserve(int bytes)
    {
        _reserved = bytes;
        UpdateBudget();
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

        UpdateBudget();
        if (_budget is not null && Count >= BufferHolders.MinBytes)
        {
            OnBacklog(_budget, isInKernel: false);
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
        UpdateBudget();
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
        UpdateBudget();
    }

    internal override bool TryReset() => _owner!.TryReset();

    private protected override int Measure() => Count;

    /// <summary>The pool counts what has arrived, so only the rest of a reservation is counted here.</summary>
    private void UpdateBudget()
    {
        if (_budget is null)
        {
            return;
        }

        if (Math.Max(0, _reserved - Count) - _credit is not 0 and var change)
        {
            _credit += change;
            _budget.AddCredit(change);
        }

        if (Count >= BufferHolders.MinBytes)
        {
            Track(_budget);
        }
    }

    private void ReleaseHead()
    {
        var drained = _head!;
        (_head, _start) = (drained.Next, 0);
        _tail = _head is null ? null : _tail;
        drained.Dispose();
    }
}
