using System.Buffers;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Bytes that came and were not read yet. Owns no memory while it is empty; grows by doubling, so many small pieces take no more room than one large.</summary>
public sealed class ByteRing
{
    private const int FirstSize = 4096;
    private byte[] _bytes = [];
    private int _start;

    public int Count { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return;
        }

        if (Count + bytes.Length > _bytes.Length)
        {
            Grow(Count + bytes.Length);
        }

        var end = _start + Count;
        var behind = _bytes.AsSpan(end < _bytes.Length ? end : end - _bytes.Length);
        var first = Math.Min(behind.Length, bytes.Length);
        bytes[..first].CopyTo(behind);
        bytes[first..].CopyTo(_bytes);
        Count += bytes.Length;
    }

    /// <returns>How many bytes were taken.</returns>
    public int Take(Span<byte> destination)
    {
        var count = Peek(destination);
        _start = (_start + count) % Math.Max(1, _bytes.Length);
        Count -= count;
        if (Count == 0)
        {
            Clear();
        }

        return count;
    }

    public void Clear()
    {
        if (_bytes.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }

        (_bytes, _start, Count) = ([], 0, 0);
    }

    private int Peek(Span<byte> destination)
    {
        var count = Math.Min(Count, destination.Length);
        var first = Math.Min(count, _bytes.Length - _start);
        _bytes.AsSpan(_start, first).CopyTo(destination);
        _bytes.AsSpan(0, count - first).CopyTo(destination[first..]);
        return count;
    }

    private void Grow(int size)
    {
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(FirstSize, size));
        var count = Peek(larger);
        Clear();
        (_bytes, Count) = (larger, count);
    }
}
