namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>A response body in segments, which clients can read while it grows. One writer; any readers.</summary>
internal sealed class CachedBody
{
    /// <summary>Also the most that is written to a client at once, because Kestrel copies each write into a buffer of its own.</summary>
    private const int SegmentBytes = 32 * 1024;

    private readonly Lock _lock = new();

    /// <summary>All but the last are full.</summary>
    private readonly List<byte[]> _segments = [];

    public int Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            while (!bytes.IsEmpty)
            {
                var used = Length % SegmentBytes;
                var count = Math.Min(bytes.Length, SegmentBytes - used);
                if (used == 0)
                {
                    // Most bodies are small and arrive at once.
                    _segments.Add(new byte[Length == 0 ? count : SegmentBytes]);
                }
                else if (_segments[^1].Length < used + count)
                {
                    ResizeLast(SegmentBytes);
                }

                bytes[..count].CopyTo(_segments[^1].AsSpan(used));
                bytes = bytes[count..];
                Length += count;
            }
        }
    }

    /// <summary>Frees the room for further bytes.</summary>
    public void TrimExcess()
    {
        lock (_lock)
        {
            var used = Length % SegmentBytes;
            if (used > 0)
            {
                ResizeLast(used);
            }
        }
    }

    /// <returns>The bytes from the offset to the end of its segment; empty at the end of the body.</returns>
    public ReadOnlyMemory<byte> PieceAt(int offset)
    {
        lock (_lock)
        {
            var (index, start) = Math.DivRem(offset, SegmentBytes);
            return offset == Length ? default : _segments[index].AsMemory(start, Math.Min(SegmentBytes - start, Length - offset));
        }
    }

    private void ResizeLast(int size)
    {
        var last = _segments[^1];
        Array.Resize(ref last, size);
        _segments[^1] = last;
    }
}
