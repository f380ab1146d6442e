using System.Buffers;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// A receive buffer that rents its block when it is first written to. Event loops and kmux touch the memory of a pending read only when
/// data arrives, so a connection that waits for a response holds no block.
/// </summary>
public sealed class LazyBlock(BlockPool pool) : MemoryManager<byte>
{
    private Block? _block;

    /// <summary>The size of the next block that is rented. It may change only while no read is pending.</summary>
    public int Size { get; set; } = BlockPool.SmallBlock;

    /// <summary><see cref="Size"/> bytes, unless it has grown.</summary>
    public override Memory<byte> Memory => _block?.Memory ?? CreateMemory(Size);

    private Block Rented => _block ??= pool.RentBlock(Size);

    public override Span<byte> GetSpan() => Rented.Bytes;

    public override MemoryHandle Pin(int elementIndex = 0) => Rented.Memory[elementIndex..].Pin();

    public override void Unpin()
    {
        // The handle pins the block's array, and frees it by itself.
    }

    /// <summary>Keeps the contents. No read may be pending.</summary>
    public void Grow(int size)
    {
        var larger = pool.RentBlock(size);
        _block?.Bytes.CopyTo(larger.Bytes, 0);
        Release();
        _block = larger;
    }

    /// <summary>Returns the block; the next use rents another. No read may be pending.</summary>
    public void Release()
    {
        var block = _block;
        _block = null;
        block?.Dispose();
    }

    /// <summary>Gives the block away; the next use rents another. No read may be pending.</summary>
    internal Block Take()
    {
        (var block, _block) = (Rented, null);
        return block;
    }

    protected override void Dispose(bool disposing) => Release();
}
