using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A buffer of a <see cref="BlockPool"/>.</summary>
/// <param name="freeList">The free list that it returns to; null for a block that is too large to pool.</param>
internal sealed class Block(BlockFreeList? freeList, byte[] bytes) : IMemoryOwner<byte>
{
    /// <summary>A block is abandoned when a failed operation may still use it. It must not count as lent forever.</summary>
    ~Block() => freeList?.Forget(this);

    public byte[] Bytes { get; } = bytes;

    public Memory<byte> Memory => Bytes;

    /// <summary>Links the block into its free list, or into its renter's chain.</summary>
    public Block? Next { get; set; }

    public bool IsKept { get; set; }

    /// <summary>Whether it is one of the <see cref="PinnedArrays"/>.</summary>
    public bool IsPinned { get; init; }

    [SuppressMessage("Usage", "CA1816", Justification = "The block is rented again, and may be abandoned then.")]
    public void Dispose() => freeList?.Return(this);

    /// <summary>Leaves a free block to the collector. With its finalizer it would outlive a collection.</summary>
    [SuppressMessage("Usage", "CA1816", Justification = "This is the end of its life, and Dispose is not.")]
    public void Drop() => GC.SuppressFinalize(this);
}
