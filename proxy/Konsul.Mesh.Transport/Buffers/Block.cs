using System.Buffers;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>A buffer of a <see cref="BlockPool"/>.</summary>
/// <param name="shelf">Where it returns to; null for one that is too large to keep.</param>
/// <param name="size">In bytes.</param>
internal sealed class Block(BlockShelf? shelf, int size) : IMemoryOwner<byte>
{
    /// <summary>Not on the pinned object heap: it is never compacted, so a few blocks in use would keep the memory of a peak.</summary>
    public byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(size);

    public Memory<byte> Memory => Bytes;

    /// <summary>Links the free blocks of a shelf, or the blocks of whoever has rented this one.</summary>
    public Block? Next { get; set; }

    public bool IsKept { get; set; }

    public void Dispose() => shelf?.Return(this);
}
