namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>
/// Follows the frames of one direction of a WebSocket (RFC 6455 section 5.2), to learn whether its sender has said goodbye. It reads their
/// headers and skips their payloads, however the bytes are divided into chunks. It validates nothing.
/// </summary>
internal struct WebSocketFrames
{
    private const int OpcodeBits = 0x0F;
    private const int CloseOpcode = 8;
    private const int MaskedBit = 0x80;
    private const int LengthBits = 0x7F;
    private const int TwoLengthBytes = 126;
    private const int EightLengthBytes = 127;
    private const int MaskKeyBytes = 4;

    /// <summary>The length as far as it has been read, and then the bytes that are left of the frame.</summary>
    private ulong _length;
    private Part _next;
    private byte _lengthBytesLeft;
    private bool _isMasked;

    private enum Part : byte
    {
        Opcode,
        Length,
        ExtendedLength,
        Payload,
    }

    /// <summary>Whether a Close frame has begun, or could have been among bytes that were not seen.</summary>
    public bool MayHaveClosed { get; private set; }

    /// <param name="bytes">Empty for bytes that were spliced, and so cannot be seen.</param>
    public void Read(ReadOnlySpan<byte> bytes)
    {
        MayHaveClosed |= bytes.IsEmpty;
        while (!bytes.IsEmpty && !MayHaveClosed)
        {
            if (_next == Part.Payload)
            {
                var skipped = (int)Math.Min(_length, (ulong)bytes.Length);
                _length -= (ulong)skipped;
                _next = _length == 0 ? Part.Opcode : Part.Payload;
                bytes = bytes[skipped..];
            }
            else
            {
                ReadHeader(bytes[0]);
                bytes = bytes[1..];
            }
        }
    }

    private void ReadHeader(byte next)
    {
        if (_next == Part.Opcode)
        {
            MayHaveClosed = (next & OpcodeBits) == CloseOpcode;
            _next = Part.Length;
            return;
        }

        if (_next == Part.Length)
        {
            var length = next & LengthBits;
            _isMasked = (next & MaskedBit) != 0;
            _lengthBytesLeft = length switch { TwoLengthBytes => 2, EightLengthBytes => 8, _ => 0 };
            _length = _lengthBytesLeft == 0 ? (ulong)length : 0;
        }
        else
        {
            _length = (_length << 8) | next;
            _lengthBytesLeft--;
        }

        if (_lengthBytesLeft > 0)
        {
            _next = Part.ExtendedLength;
            return;
        }

        // The masking key is skipped with the payload.
        _length += _isMasked ? MaskKeyBytes : 0UL;
        _next = Part.Payload;
    }
}
