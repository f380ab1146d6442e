using System.Buffers.Binary;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>The eight-byte frame header; see docs/internals/kmux.md.</summary>
internal readonly record struct MuxFrame(MuxFrameType Type, byte Detail, ushort Length, ushort Slot, ushort Generation)
{
    public const int HeadLength = 8;

    /// <summary>In bytes, excluding the header.</summary>
    public const int MaxPayload = 16 * 1024;

    /// <summary>A <see cref="Detail"/> flag of DATA: the sender is or was blocked by flow control.</summary>
    public const byte Starved = 1;

    /// <summary>A <see cref="Detail"/> flag of END: data received since the sender's last DATA was not processed.</summary>
    public const byte Unprocessed = 1;

    /// <summary>In <see cref="Detail"/> of a credit: the sender of the frame gives up that much of its own credit.</summary>
    public const byte Release = 1;

    /// <summary>A <see cref="Detail"/> flag that marks a PING as a reply.</summary>
    public const byte Ack = 1;

    /// <summary>What a PING carries in place of a stream ID, and its reply echoes.</summary>
    public int Nonce => (Slot << 16) | Generation;

    public static MuxFrame Read(ReadOnlySpan<byte> head) => new(
        (MuxFrameType)head[0],
        head[1],
        BinaryPrimitives.ReadUInt16BigEndian(head[2..]),
        BinaryPrimitives.ReadUInt16BigEndian(head[4..]),
        BinaryPrimitives.ReadUInt16BigEndian(head[6..]));

    public void Write(Span<byte> head)
    {
        head[0] = (byte)Type;
        head[1] = Detail;
        BinaryPrimitives.WriteUInt16BigEndian(head[2..], Length);
        BinaryPrimitives.WriteUInt16BigEndian(head[4..], Slot);
        BinaryPrimitives.WriteUInt16BigEndian(head[6..], Generation);
    }
}
