using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Http2;

/// <summary>How much the other end may send before it must wait (RFC 9113 section 5.2): what was not read yet never takes more memory than that.</summary>
internal sealed class ReceiveWindow
{
    private readonly int _size;
    private int _left;
    private int _read;

    /// <param name="size">Bytes.</param>
    public ReceiveWindow(int size) => _size = _left = size;

    /// <summary>Bytes that came and wait for their reader.</summary>
    public int Unread => _size - _left - _read;

    /// <exception cref="Http2Exception">It is more than was allowed.</exception>
    public void Receive(int count)
    {
        _left -= count;
        if (_left < 0)
        {
            throw new Http2Exception(Http2ErrorCode.FlowControl, "The upstream exceeded the flow-control window.");
        }
    }

    /// <returns>What the other end is to be told that it may send on top; mostly 0, since one frame is enough for half a window.</returns>
    public int Read(int count)
    {
        _read += count;
        if (_read < _size / 2)
        {
            return 0;
        }

        var credit = _read;
        _left += credit;
        _read = 0;
        return credit;
    }
}
