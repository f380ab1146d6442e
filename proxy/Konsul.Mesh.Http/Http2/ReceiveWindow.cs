using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Http2;

/// <summary>The receiver's side of a flow-control window (RFC 9113 section 5.2), in bytes. It limits the memory for unread data.</summary>
internal struct ReceiveWindow(int size)
{
    /// <summary>May change at any time: the next credit makes up for the difference.</summary>
    public int Size { get; set; } = size;

    /// <summary>The bytes that the peer may still send.</summary>
    public int Left { get; private set; } = size;

    /// <summary>All credit so far, including the first.</summary>
    public long Granted { get; private set; } = size;

    public int Unread { get; private set; }

    /// <summary>The credit that a WINDOW_UPDATE would grant now.</summary>
    public readonly int Owed => Size - Left - Unread;

    /// <param name="overdraft">How far <see cref="Left"/> may fall below zero.</param>
    /// <exception cref="Http2Exception">The peer had no credit for it.</exception>
    public void Receive(int count, int overdraft = 0)
    {
        Left -= count <= Math.Max(0, Left + overdraft)
            ? count
            : throw new Http2Exception(Http2ErrorCode.FlowControl, "DATA frame exceeds the flow-control window.");
        Unread += count;
    }

    public void Consume(int count) => Unread -= count;

    public int TakeOwed()
    {
        var credit = Owed;
        Left += credit;
        Granted += credit;
        return credit;
    }
}
