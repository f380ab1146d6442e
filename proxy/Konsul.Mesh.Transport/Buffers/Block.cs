using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A buffer of a <see cref="BlockPool"/>.</summary>
/// <param name="freeList">The free list that it returns to; null for a block that is too large to pool.</param>
/// <param name="size">In bytes.</param>
/// <param name="isPinned">
/// Whether it is on the pinned object heap. Near a memory limit, there is no room for the collector to copy blocks. That heap is never
/// compacted, so an unneeded block has to <see cref="Decommit"/>.
/// </param>
internal sealed class Block(BlockFreeList? freeList, int size, bool isPinned = false) : IMemoryOwner<byte>
{
    /// <summary>A block is abandoned when a failed operation may still use it. It must not count against the budget forever.</summary>
    ~Block() => freeList?.Forget(this);

    public byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(size, isPinned);

    public Memory<byte> Memory => Bytes;

    /// <summary>Links the block into its free list, or into its renter's chain.</summary>
    public Block? Next { get; set; }

    public bool IsKept { get; set; }

    [SuppressMessage("Usage", "CA1816", Justification = "The block is rented again, and may be abandoned then.")]
    public void Dispose() => freeList?.Return(this);

    /// <summary>Returns the pages of a free block to the system without waiting for a collection.</summary>
    /// <remarks>With its finalizer it would outlive a collection, and enough dropped blocks would exhaust the heap limit.</remarks>
    [SuppressMessage("Usage", "CA1816", Justification = "This is the end of its life, and Dispose is not.")]
    public void Decommit()
    {
        GC.SuppressFinalize(this);
        if (isPinned && Platform.IsLinux)
        {
            Libc.DiscardPages(Bytes);
        }
    }
}
