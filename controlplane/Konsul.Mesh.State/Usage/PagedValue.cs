using System.Buffers;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.State.Usage;

/// <summary>
/// A value outside the heap, which its readers see as ordinary memory. Its length is free, but every span of it is a new copy.
/// </summary>
public abstract class PagedValue(int length) : MemoryManager<byte>
{
    public int Length => length;

    public override Memory<byte> Memory => CreateMemory(length);

    /// <returns>Null unless the memory is all of a paged value.</returns>
    public static PagedValue? Behind(ReadOnlyMemory<byte> memory) =>
        MemoryMarshal.TryGetMemoryManager(memory, out PagedValue? paged) && paged.Length == memory.Length ? paged : null;

    /// <param name="destination">Has the value's length.</param>
    /// <exception cref="IOException">The value cannot be read back as it was written.</exception>
    public abstract void CopyTo(Span<byte> destination);

    public override Span<byte> GetSpan() => Read();

    public override MemoryHandle Pin(int elementIndex = 0) => Read().AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
    }

    protected override void Dispose(bool disposing)
    {
    }

    private byte[] Read()
    {
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        CopyTo(bytes);
        return bytes;
    }
}
