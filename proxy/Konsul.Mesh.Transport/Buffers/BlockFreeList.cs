using Konsul.Mesh.Transport.Interop;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The free blocks of one size, as a stack.</summary>
/// <param name="pinned">Shared with the other lists of that size.</param>
internal sealed class BlockFreeList(int size, PinnedArrays pinned, BufferBudget? budget)
{
    private readonly Lock _lock = new();
    private Block? _top;

    /// <summary>The lowest free count since the usage window began.</summary>
    private int _unneeded;

    public int Size => size;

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
                CpuCache.Prefetch(_top, 1);
                _unneeded = Math.Min(_unneeded, --Kept);
                return block;
            }
        }

        budget?.Activity.Set();
        var isPinned = budget is { IsLimited: true } && size > BlockPool.SmallBlock;
        return new Block(this, isPinned ? pinned.Take() : GC.AllocateUninitializedArray<byte>(size)) { IsPinned = isPinned };
    }

    public void Return(Block block)
    {
        lock (_lock)
        {
            if (!block.IsKept)
            {
                (block.Next, block.IsKept, _top) = (_top, true, block);
                Kept++;
                Lent--;
            }
        }
    }

    public void Forget(Block block)
    {
        lock (_lock)
        {
            Lent -= block.IsKept ? 0 : 1;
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
                block.Drop();
                if (block.IsPinned)
                {
                    pinned.Discard(block.Bytes);
                }
            }

            _unneeded = Kept -= dropped;
        }
    }
}
