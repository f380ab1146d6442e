using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Finds the frame headers in one direction of an HTTP/2 connection, whose bytes need not be aligned to frames.</summary>
/// <param name="prefaceLength">The bytes before the first frame.</param>
internal sealed class FrameScanner(int prefaceLength)
{
    private readonly byte[] _head = new byte[FrameHeader.Size];
    private int _headCount;
    private int _skip = prefaceLength;

    /// <summary>Consumes the bytes up to the end of the next frame header.</summary>
    /// <returns>False when all are consumed without completing one.</returns>
    public bool TryNext(ref ReadOnlySpan<byte> bytes, out FrameHeader frame)
    {
        var skipped = Math.Min(_skip, bytes.Length);
        _skip -= skipped;
        bytes = bytes[skipped..];

        var part = Math.Min(FrameHeader.Size - _headCount, bytes.Length);
        bytes[..part].CopyTo(_head.AsSpan(_headCount));
        _headCount += part;
        bytes = bytes[part..];
        if (_headCount < FrameHeader.Size)
        {
            frame = default;
            return false;
        }

        frame = FrameHeader.Read(_head);
        (_headCount, _skip) = (0, frame.Length);
        return true;
    }
}
