using System.Buffers;
using System.Buffers.Binary;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>What comes in, frame by frame, under the lock. An answer that is not valid ends its stream; what leaves it open where others stand, the connection.</summary>
internal sealed partial class Http2Connection
{
    /// <summary>100, 102 and 103 before an answer itself.</summary>
    private const int MaxInterim = 32;

    /// <summary>Answers to pings and settings that nobody takes, bytes.</summary>
    private const int FloodAt = 1024 * 1024;
    private readonly List<HeaderField> _fields = [];

    /// <summary>What came of a header block that is not complete.</summary>
    private ArrayBufferWriter<byte>? _block;
    private FrameHeader _blockHead;
    private int _blockFrames;
    private bool _hasSettings;

    /// <returns>How many bytes were taken: complete frames.</returns>
    /// <exception cref="Http2Exception">The connection cannot go on.</exception>
    private int Receive(ReadOnlySpan<byte> bytes)
    {
        var taken = 0;
        while (bytes.Length - taken >= FrameHeader.Size)
        {
            var frame = FrameHeader.Read(bytes[taken..]);
            if (!_hasSettings && frame.Type != FrameType.Settings)
            {
                throw Violation("The upstream did not begin with an HTTP/2 SETTINGS frame.");
            }

            if (frame.Length > FrameHeader.MaxLength)
            {
                throw new Http2Exception(Http2ErrorCode.FrameSize, "Frame exceeds the maximum frame size.");
            }

            if (bytes.Length - taken < FrameHeader.Size + frame.Length)
            {
                break;
            }

            Receive(frame, bytes.Slice(taken + FrameHeader.Size, frame.Length));
            taken += FrameHeader.Size + frame.Length;
        }

        SendInTurn();
        return taken;
    }

    private static Http2Exception Violation(string reason) => new(Http2ErrorCode.Protocol, reason);

    private void Receive(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (_block is not null && (frame.Type != FrameType.Continuation || frame.Stream != _blockHead.Stream))
        {
            throw Violation("Expected a CONTINUATION frame.");
        }

        switch (frame.Type)
        {
            case FrameType.Data:
                ReceiveData(frame, payload);
                break;
            case FrameType.Headers:
                payload = Unpadded(frame, payload);
                BeginBlock(frame, frame.Has(FrameHeader.Prioritized) ? Behind(payload, 5) : payload);
                break;
            case FrameType.Continuation:
                ContinueBlock(frame, payload);
                break;
            case FrameType.Reset:
                ReceiveReset(Find(frame.Stream), (Http2ErrorCode)ReadInt(payload));
                break;
            case FrameType.Settings:
                ReceiveSettings(frame, payload);
                break;
            case FrameType.PushPromise:
                throw Violation("PUSH_PROMISE received although push is disabled.");
            case FrameType.Ping when !frame.Has(FrameHeader.Ack):
                Behind(payload, 8);
                payload[..8].CopyTo(PutAck(FrameType.Ping, 8));
                break;
            case FrameType.GoAway:
                ReceiveGoAway(ReadInt(payload) & int.MaxValue);
                break;
            case FrameType.WindowUpdate:
                ReceiveCredit(frame.Stream, ReadInt(payload) & int.MaxValue);
                break;
        }
    }

    private static ReadOnlySpan<byte> Behind(ReadOnlySpan<byte> payload, int count) =>
        payload.Length >= count ? payload[count..] : throw new Http2Exception(Http2ErrorCode.FrameSize, "Frame payload is too short.");

    private static int ReadInt(ReadOnlySpan<byte> payload)
    {
        Behind(payload, sizeof(int));
        return BinaryPrimitives.ReadInt32BigEndian(payload);
    }

    private static ReadOnlySpan<byte> Unpadded(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (!frame.Has(FrameHeader.Padded))
        {
            return payload;
        }

        var data = Behind(payload, 1);
        return payload[0] <= data.Length ? data[..^payload[0]] : throw Violation("Padding exceeds the frame payload.");
    }

    /// <returns>Null when it is over.</returns>
    private Http2Stream? Find(int id) =>
        id % 2 == 1 && id < _nextId ? _open.GetValueOrDefault(id) : throw Violation("Frame received on an idle stream.");

    private void ReceiveData(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        _window.Receive(payload.Length);
        var data = Unpadded(frame, payload);
        if (Find(frame.Stream) is not { } stream)
        {
            // It was sent before the other end knew.
            GiveCredit(null, payload.Length);
            return;
        }

        if (stream.ResponseHead is null || stream.HasPeerEnded)
        {
            throw Violation("DATA frame before the response headers or after END_STREAM.");
        }

        stream.Window.Receive(payload.Length);
        if (stream.Promised >= 0 && (stream.Promised -= data.Length) < 0)
        {
            GiveCredit(null, payload.Length);
            Reset(stream, Http2ErrorCode.Protocol, ResponseErrors.Invalid("Response body exceeds its Content-Length."));
            return;
        }

        var direct = stream.IsReading ? Math.Min(data.Length, stream.ReadInto.Length - stream.ReadCount) : 0;
        data[..direct].CopyTo(stream.ReadInto.Span[stream.ReadCount..]);
        stream.ReadCount += direct;
        stream.Received.Append(data[direct..]);
        GiveCredit(stream, direct + payload.Length - data.Length);
        if (frame.Has(FrameHeader.EndStream))
        {
            EndResponse(stream);
        }

        if (!data.IsEmpty)
        {
            Wake(stream);
        }
    }

    private void BeginBlock(FrameHeader frame, ReadOnlySpan<byte> block)
    {
        if (frame.Has(FrameHeader.EndHeaders))
        {
            ReceiveBlock(frame, block);
            return;
        }

        (_block, _blockHead, _blockFrames) = (new ArrayBufferWriter<byte>(), frame, 0);
        _block.Write(block);
    }

    private void ContinueBlock(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        const int MostFrames = 256;
        if (_block is not { } block)
        {
            throw Violation("CONTINUATION frame without a HEADERS frame.");
        }

        if (++_blockFrames > MostFrames || block.WrittenCount + payload.Length > 4 * _maxHeadBytes)
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Header block is too large.");
        }

        block.Write(payload);
        if (frame.Has(FrameHeader.EndHeaders))
        {
            _block = null;
            ReceiveBlock(_blockHead, block.WrittenSpan);
        }
    }

    private void ReceiveBlock(FrameHeader frame, ReadOnlySpan<byte> block)
    {
        // Each must be read, since those behind it may refer to it.
        var fits = _decoder.Decode(block, _fields);
        if (Find(frame.Stream) is not { } stream)
        {
            return;
        }

        if (stream.HasPeerEnded)
        {
            throw Violation("HEADERS frame after END_STREAM.");
        }

        try
        {
            if (!fits)
            {
                throw ResponseErrors.TooLarge($"Response headers exceed {_maxHeadBytes} bytes.");
            }

            Take(stream, frame.Has(FrameHeader.EndStream));
        }
        catch (HttpIOException e)
        {
            Reset(stream, Http2ErrorCode.Protocol, e);
        }
    }

    private void Take(Http2Stream stream, bool isLast)
    {
        var block = ResponseHeaderBlock.Read(_fields, isTrailer: stream.ResponseHead is not null);
        if (stream.ResponseHead is not null)
        {
            stream.Trailers = isLast ? block : throw ResponseErrors.Invalid("Trailers without END_STREAM.");
        }
        else if (block.Status >= 200)
        {
            stream.ResponseHead = block;
            stream.Promised = stream.IsHead || block.Status is 204 or 304 ? -1 : block.Length;
        }
        else if (isLast || ++stream.InterimCount > MaxInterim)
        {
            throw ResponseErrors.Invalid("Informational responses without a final response.");
        }
        else if (block.Status == 100 || stream.Interim is null)
        {
            stream.Continue?.TrySetResult();
            return;
        }
        else
        {
            stream.Interim.Enqueue(block);
        }

        if (isLast)
        {
            EndResponse(stream);
        }

        Wake(stream);
    }

    private void EndResponse(Http2Stream stream)
    {
        if (stream.Promised > 0)
        {
            Reset(stream, Http2ErrorCode.Protocol, ResponseErrors.Truncated());
            return;
        }

        stream.HasPeerEnded = true;
        RemoveIfOver(stream);
        Wake(stream);
    }

    private void ReceiveReset(Http2Stream? stream, Http2ErrorCode code)
    {
        if (stream is not null)
        {
            var reason = $"The upstream reset the stream: {code}.";
            Fail(stream, code == Http2ErrorCode.RefusedStream
                ? new UnprocessedException("The upstream refused the stream (REFUSED_STREAM).")
                : new HttpIOException(HttpRequestError.ResponseEnded, reason, new HttpProtocolException((uint)code, reason, null)));
        }
    }

    private void ReceiveSettings(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        const int ItemSize = 6;
        if (frame.Has(FrameHeader.Ack))
        {
            return;
        }

        if (payload.Length % ItemSize != 0)
        {
            throw new Http2Exception(Http2ErrorCode.FrameSize, "Invalid SETTINGS frame length.");
        }

        for (; !payload.IsEmpty; payload = payload[ItemSize..])
        {
            var value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch (BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case MaxStreamsSetting:
                    _maxStreams = (int)Math.Min(value, int.MaxValue);
                    break;
                case WindowSetting:
                    ChangeFirstCredit(value);
                    break;
            }
        }

        _hasSettings = true;
        PutAck(FrameType.Settings, 0);
    }

    /// <summary>It also counts for what is open (RFC 9113 section 6.9.2).</summary>
    private void ChangeFirstCredit(uint value)
    {
        foreach (var stream in _open.Values)
        {
            stream.Credit = Sum(stream.Credit, value - _firstCredit);
            Queue(stream);
        }

        _firstCredit = Sum(value, 0);
    }

    private void ReceiveGoAway(int last)
    {
        _isLeaving = true;
        foreach (var stream in _open.Values.Where(s => s.Id > last).ToList())
        {
            Fail(stream, new UnprocessedException("The upstream sent GOAWAY before processing the request."));
        }
    }

    private void ReceiveCredit(int id, int credit)
    {
        if (id == 0)
        {
            _credit = Sum(_credit, credit);
        }
        else if (Find(id) is { } stream)
        {
            stream.Credit = Sum(stream.Credit, credit);
            Queue(stream);
        }
    }

    private static long Sum(long credit, long more) =>
        credit + more <= int.MaxValue
            ? credit + more
            : throw new Http2Exception(Http2ErrorCode.FlowControl, "Flow-control window overflow.");

    /// <param name="stream">Null for one that is over.</param>
    /// <param name="count">Bytes that were read, or that nobody will.</param>
    private void GiveCredit(Http2Stream? stream, int count)
    {
        PutCredit(0, _window.Read(count));
        if (stream is { HasPeerEnded: false, IsOver: false })
        {
            PutCredit(stream.Id, stream.Window.Read(count));
        }
    }

    private void PutCredit(int stream, int credit)
    {
        if (credit > 0)
        {
            BinaryPrimitives.WriteInt32BigEndian(Put(FrameType.WindowUpdate, 0, stream, sizeof(int)), credit);
        }
    }

    private void PutSettings(params ReadOnlySpan<(int Key, int Value)> settings)
    {
        const int ItemSize = 6;
        var room = Put(FrameType.Settings, 0, 0, settings.Length * ItemSize);
        foreach (var (key, value) in settings)
        {
            BinaryPrimitives.WriteInt16BigEndian(room, (short)key);
            BinaryPrimitives.WriteInt32BigEndian(room[2..], value);
            room = room[ItemSize..];
        }
    }

    private Span<byte> PutAck(FrameType type, int length) =>
        _output.Count <= FloodAt ? Put(type, FrameHeader.Ack, 0, length)
            : throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Too many unread PING and SETTINGS acknowledgements.");
}
