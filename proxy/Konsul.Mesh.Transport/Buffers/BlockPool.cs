using System.Buffers;
using System.Numerics;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Buffers for all connections, in powers of two from 2 to 128 KiB; larger ones are not pooled. Renting allocates nothing once warm, and is
/// LIFO to keep blocks in the CPU cache. Each event loop has its own free lists to avoid contention.
/// </summary>
/// <param name="budget">Says how large reads may be, and hears when the pool grows.</param>
public sealed class BlockPool(BufferBudget? budget = null) : MemoryPool<byte>
{
    /// <summary>For most heads.</summary>
    public const int SmallBlock = 4 * 1024;

    /// <summary>One TLS record.</summary>
    public const int LargeBlock = 16 * 1024;

    /// <summary>For bodies that arrive faster than they are forwarded.</summary>
    public const int BulkBlock = 64 * 1024;

    internal const int SmallestBlock = 2 * 1024;
    internal const int LargestBlock = SmallestBlock << (Sizes - 1);

    private const int Sizes = 7;
    private const int Stripes = 8;
    private const int CrowdedAbove = 256;

    private readonly BlockFreeList[] _freeLists = CreateFreeLists(budget);

    /// <summary>The number of rented blocks.</summary>
    public int Lent => _freeLists.Sum(s => s.Lent);

    /// <summary>The number of free blocks.</summary>
    public int Kept => _freeLists.Sum(s => s.Kept);

    /// <summary>The total size of the blocks not rented since the usage window began.</summary>
    public long UnneededBytes => _freeLists.Sum(s => s.UnneededBytes);

    public override int MaxBufferSize => Array.MaxLength;

    /// <inheritdoc cref="BufferBudget.ChunkSize"/>
    internal int ChunkSize => budget?.ChunkSize ?? BulkBlock;

    internal long LentBytes => _freeLists.Sum(s => (long)s.Lent * s.Size);

    internal long KeptBytes => _freeLists.Sum(s => (long)s.Kept * s.Size);

    /// <summary>Whether so many <see cref="SmallBlock"/>s are lent here that a copy into a smaller one is worth its cost.</summary>
    internal bool IsCrowded => FreeList(order: 1).Lent > CrowdedAbove;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => RentBlock(minBufferSize > 0 ? minBufferSize : SmallBlock);

    public LazyBlock RentLazily() => new(this);

    /// <summary>Leaves the unneeded blocks to the collector, and restarts the usage window.</summary>
    public void Trim() => Array.ForEach(_freeLists, s => s.RestartUsageWindow(trims: true));

    public void RestartUsageWindow() => Array.ForEach(_freeLists, s => s.RestartUsageWindow(trims: false));

    /// <param name="size">At least 1.</param>
    internal Block RentBlock(int size)
    {
        var order = 32 - BitOperations.LeadingZeroCount((uint)(size - 1) / SmallestBlock);
        if (order >= Sizes)
        {
            return new Block(null, GC.AllocateUninitializedArray<byte>(size));
        }

        return FreeList(order).Rent();
    }

    protected override void Dispose(bool disposing)
    {
        // The blocks are managed memory, and open connections may still use them after the pool is disposed.
    }

    private static BlockFreeList[] CreateFreeLists(BufferBudget? budget)
    {
        var sizes = Enumerable.Range(0, Sizes).Select(order => SmallestBlock << order).ToArray();
        var pinned = Array.ConvertAll(sizes, size => new PinnedArrays(size));
        return [.. Enumerable.Range(0, Stripes * Sizes).Select(i => new BlockFreeList(sizes[i % Sizes], pinned[i % Sizes], budget))];
    }

    private BlockFreeList FreeList(int order) => _freeLists[((EventLoop.Current?.Index ?? 0) % Stripes * Sizes) + order];
}
