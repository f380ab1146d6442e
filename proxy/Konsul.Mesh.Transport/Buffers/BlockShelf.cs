namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The free blocks of one size, as a stack.</summary>
internal sealed class BlockShelf(int size)
{
    private readonly Lock _lock = new();
    private Block? _top;

    /// <summary>The fewest that were kept at any time since the usage window began.</summary>
    private int _unneeded;

    public int Lent { get; private set; }

    public int Kept { get; private set; }

    public long UnneededBytes => (long)_unneeded * size;

    public Block Rent()
    {
        lock (_lock)
        {
            Lent++;
            if (_top is { } block)
            {
                (_top, block.Next, block.IsKept) = (block.Next, null, false);
                _unneeded = Math.Min(_unneeded, --Kept);
                return block;
            }
        }

        return new Block(this, size);
    }

    public void Return(Block block)
    {
        lock (_lock)
        {
            if (!block.IsKept)
            {
                (block.Next, block.IsKept, _top) = (_top, true, block);
                (Lent, Kept) = (Lent - 1, Kept + 1);
            }
        }
    }

    public void RestartUsageWindow(bool trims)
    {
        lock (_lock)
        {
            var dropped = trims ? _unneeded : 0;
            for (var i = 0; i < dropped; i++)
            {
                var block = _top!;
                (_top, block.Next) = (block.Next, null);
            }

            _unneeded = Kept -= dropped;
        }
    }
}
