using System.Buffers;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>What goes out with the next flush, gathered in one piece of memory. Owns none while it is empty.</summary>
public sealed class FlushBuffer
{
    private const int FirstSize = 16 * 1024;

    /// <summary>Enough for a full flush, so that none is copied more than once.</summary>
    private const int SecondSize = 128 * 1024;
    private byte[] _bytes = [];

    public int Count { get; private set; }

    public Span<byte> Written => _bytes.AsSpan(0, Count);

    /// <returns>Room for so many bytes behind what is there; it must be filled at once.</returns>
    public Span<byte> Append(int size)
    {
        var start = Count;
        if (start + size > _bytes.Length)
        {
            Grow(start + size);
        }

        Count += size;
        return _bytes.AsSpan(start, size);
    }

    /// <returns>Everything; its array goes back to the shared pool when it was sent.</returns>
    public ArraySegment<byte> Take()
    {
        var all = new ArraySegment<byte>(_bytes, 0, Count);
        (_bytes, Count) = ([], 0);
        return all;
    }

    private void Grow(int size)
    {
        var larger = ArrayPool<byte>.Shared.Rent(size <= FirstSize ? FirstSize : Math.Max(SecondSize, size));
        _bytes.AsSpan(0, Count).CopyTo(larger);
        if (_bytes.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }

        _bytes = larger;
    }
}
