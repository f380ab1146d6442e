using System.Buffers;
using System.Buffers.Binary;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Handles received frames, under the lock. An <see cref="Http2Exception"/> is a connection error.</summary>
public abstract partial class Http2Connection
{
    private const int PrioritySize = 5;
    private const int PingSize = 8;
    private readonly HpackDecoder _decoder;

    /// <summary>The fragments of an incomplete header block.</summary>
    private ArrayBufferWriter<byte>? _block;
    private FrameHeader _blockHead;
    private int _blockFrames;

    /// <summary>Describes the rest of a DATA frame whose start has been delivered. Its length is 0 between frames.</summary>
    private FrameHeader _restOfData;

    /// <summary>Timestamp of the HEADERS frame whose block is incomplete.</summary>
    private protected long? BlockStartedAt { get; private set; }

    private protected bool HasSettings { get; private set; }

    /// <summary>The peer's SETTINGS_MAX_CONCURRENT_STREAMS.</summary>
    private protected int PeerMaxStreams { get; private set; } = int.MaxValue;

    /// <summary>
    /// Frames for closed streams up to this ID are ignored, because they may have crossed a RST_STREAM. One number stands in for a set
    /// that the peer could grow (RFC 9113 section 5.1 allows that).
    /// </summary>
    private protected int LastResetId { get; set; }

    private protected static Http2Exception Violation(string reason) => new(Http2ErrorCode.Protocol, reason);

    /// <returns>The number of bytes consumed. The others must be passed again.</returns>
    /// <exception cref="Http2Exception">The connection cannot continue.</exception>
    private protected virtual int Receive(ReadOnlySpan<byte> bytes)
    {
        var taken = ContinueData(bytes);
        while (bytes.Length - taken >= FrameHeader.Size)
        {
            var frame = FrameHeader.Read(bytes[taken..]);
            if (!HasSettings && (frame.Type != FrameType.Settings || frame.Has(FrameHeader.Ack)))
            {
                throw Violation("The peer did not begin with an HTTP/2 SETTINGS frame.");
            }

            if (frame.Length > FrameHeader.MaxLength)
            {
                throw new Http2Exception(Http2ErrorCode.FrameSize, "Frame exceeds the maximum frame size.");
            }

            if (bytes.Length - taken < FrameHeader.Size + frame.Length)
            {
                // A full frame spans two TLS records, so every upload would otherwise hold a receive buffer.
                if (SavesMemory && frame.Type == FrameType.Data && !frame.Has(FrameHeader.Padded))
                {
                    _restOfData = frame;
                    taken += FrameHeader.Size + ContinueData(bytes[(taken + FrameHeader.Size)..]);
                }

                break;
            }

            ReceiveFrame(frame, bytes.Slice(taken + FrameHeader.Size, frame.Length));
            taken += FrameHeader.Size + frame.Length;
        }

        Prune(_sendQueue);
        Prune(_smallQueue);
        SendQueued();
        return taken;
    }

    /// <summary>A complete header block has arrived, possibly for a closed or an idle stream.</summary>
    private protected abstract void ReceiveHeaders(int id, HeaderList fields, bool endStream);

    private protected abstract void ReceiveReset(Http2Stream stream, Http2ErrorCode code);

    private protected virtual void ReceiveGoAway(int lastStream) => IsLeaving = true;

    /// <summary>The error for a body that is shorter than its Content-Length.</summary>
    private protected abstract IOException Truncated();

    /// <summary>Finds the stream of a DATA or HEADERS frame.</summary>
    /// <returns>Null if the frame is to be ignored.</returns>
    private protected Http2Stream? FindReceiving(int id)
    {
        var stream = Find(id);
        return stream?.HasPeerEnded ?? id > LastResetId
            ? throw new Http2Exception(Http2ErrorCode.StreamClosed, "DATA or HEADERS frame after the end of the stream.")
            : stream;
    }

    /// <summary>Handles a stream error (RFC 9113 section 5.4.2).</summary>
    private protected virtual void Reject(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        ResetStream(stream, code, failure);
        CountReply();
    }

    private protected void ReceiveEndStream(Http2Stream stream)
    {
        if (stream.Promised > 0)
        {
            Reject(stream, Http2ErrorCode.Protocol, Truncated());
            return;
        }

        stream.HasPeerEnded = true;
        RemoveIfEnded(stream);
        Wake(stream);
    }

    /// <summary>Handles a part of a DATA frame's payload as a frame of its own.</summary>
    /// <returns>The number of bytes consumed.</returns>
    private int ContinueData(ReadOnlySpan<byte> bytes)
    {
        var (frame, count) = (_restOfData, Math.Min(_restOfData.Length, bytes.Length));
        if (count > 0)
        {
            _restOfData = frame with { Length = frame.Length - count };
            ReceiveFrame(count == frame.Length ? frame : frame with { Flags = 0, Length = count }, bytes[..count]);
        }

        return count;
    }

    private void ReceiveFrame(FrameHeader frame, ReadOnlySpan<byte> payload)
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
                BeginBlock(frame, frame.Has(FrameHeader.Prioritized) ? SkipPriority(frame, payload) : payload);
                break;
            case FrameType.Continuation:
                ContinueBlock(frame, payload);
                break;
            default:
                ReceiveControl(frame, payload);
                break;
        }
    }

    /// <summary>Frames of unknown types are ignored.</summary>
    private void ReceiveControl(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        switch (frame.Type)
        {
            case FrameType.Settings or FrameType.Ping or FrameType.GoAway when frame.Stream != 0:
            case FrameType.Priority when frame.Stream == 0:
                throw Violation($"{frame.Type} frame with an invalid stream ID.");
            case FrameType.Reset or FrameType.WindowUpdate when payload.Length != sizeof(int):
            case FrameType.Settings when frame.Has(FrameHeader.Ack) ? !payload.IsEmpty : payload.Length % SettingSize != 0:
            case FrameType.Priority when payload.Length != PrioritySize:
            case FrameType.Ping when payload.Length != PingSize:
            case FrameType.GoAway when payload.Length < 2 * sizeof(int):
                throw new Http2Exception(Http2ErrorCode.FrameSize, $"{frame.Type} frame with an invalid length.");
            case FrameType.PushPromise:
                throw Violation("PUSH_PROMISE received although push is disabled.");
            case FrameType.Priority:
                SkipPriority(frame, payload);
                break;
            case FrameType.Reset when Find(frame.Stream) is { } stream:
                ReceiveReset(stream, (Http2ErrorCode)BinaryPrimitives.ReadInt32BigEndian(payload));
                break;
            case FrameType.Settings when frame.Has(FrameHeader.Ack):
                _lastEarlyStream ??= LastId;
                _roundTrip ??= Time.GetElapsedTime(CreatedAt, HeardAt);
                break;
            case FrameType.Settings:
                ReceiveSettings(payload);
                break;
            case FrameType.Ping when !frame.Has(FrameHeader.Ack):
                CountReply();
                payload.CopyTo(Put(FrameType.Ping, FrameHeader.Ack, 0, PingSize));
                break;
            case FrameType.GoAway:
                ReceiveGoAway(ReadInt31(payload));
                break;
            case FrameType.WindowUpdate:
                ReceiveWindowUpdate(frame.Stream, ReadInt31(payload));
                break;
        }
    }

    private static int ReadInt31(ReadOnlySpan<byte> payload) => BinaryPrimitives.ReadInt32BigEndian(payload) & int.MaxValue;

    private static ReadOnlySpan<byte> Skip(ReadOnlySpan<byte> payload, int count) =>
        payload.Length >= count ? payload[count..] : throw new Http2Exception(Http2ErrorCode.FrameSize, "Frame payload is too short.");

    private static ReadOnlySpan<byte> SkipPriority(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        var rest = Skip(payload, PrioritySize);
        return ReadInt31(payload) != frame.Stream ? rest : throw Violation("A stream depends on itself.");
    }

    private static ReadOnlySpan<byte> Unpadded(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        if (!frame.Has(FrameHeader.Padded))
        {
            return payload;
        }

        var data = Skip(payload, 1);
        return payload[0] <= data.Length ? data[..^payload[0]] : throw Violation("Padding exceeds the frame payload.");
    }

    /// <returns>Null for a closed stream.</returns>
    private Http2Stream? Find(int id) =>
        Streams.TryGetValue(id, out var stream) ? stream
        : id % 2 == 1 && id <= LastId ? null
        : throw Violation("Frame received on an idle stream.");

    private void ReceiveData(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        CheckUnsentReplies();
        _window.Receive(payload.Length);
        var data = Unpadded(frame, payload);
        if (FindReceiving(frame.Stream) is not { } stream)
        {
            GiveCredit(null, payload.Length);
            return;
        }

        if (stream.IsDisposed)
        {
            // The rest of a declined upload, which may end short of its length.
            GiveCredit(null, payload.Length);
            stream.HasPeerEnded = frame.Has(FrameHeader.EndStream);
            RemoveIfEnded(stream);
            return;
        }

        if (!stream.HasHead)
        {
            throw Violation("DATA frame before the response headers.");
        }

        // Until the peer has acknowledged the settings, it may assume the default window (RFC 9113 section 6.9.3). Its acknowledgment
        // can overtake data for which it has already taken that credit.
        stream.Window.Receive(payload.Length, overdraft: IsEarly(stream) ? Math.Max(0, InitialWindow - InitialStreamWindow) : 0);
        if (stream.Promised >= 0 && (stream.Promised -= data.Length) < 0)
        {
            GiveCredit(null, payload.Length);
            Reject(stream, Http2ErrorCode.Protocol, Invalid("The body exceeds its Content-Length."));
            return;
        }

        var direct = 0;
        if (stream.IsReading && !data.IsEmpty)
        {
            direct = Math.Min(data.Length, stream.ReadInto.Length - stream.ReadCount);
            data[..direct].CopyTo(stream.ReadInto.Span[stream.ReadCount..]);
            stream.ReadCount += direct;
            Wake(stream);
        }

        stream.Received.Append(data[direct..], _buffers.Pool);
        if (frame.Has(FrameHeader.EndStream))
        {
            ReceiveEndStream(stream);
        }

        GiveCredit(stream, direct + payload.Length - data.Length);
    }

    private void BeginBlock(FrameHeader frame, ReadOnlySpan<byte> block)
    {
        if (frame.Has(FrameHeader.EndHeaders))
        {
            ReceiveHeaders(frame.Stream, _decoder.Decode(block), frame.Has(FrameHeader.EndStream));
            return;
        }

        (_block, _blockHead, _blockFrames, BlockStartedAt) = (new ArrayBufferWriter<byte>(), frame, 0, HeardAt);
        _block.Write(block);
        CheckSoon();
    }

    private void ContinueBlock(FrameHeader frame, ReadOnlySpan<byte> payload)
    {
        const int MinFrameLimit = 256;
        if (_block is not { } block)
        {
            throw Violation("CONTINUATION frame without a HEADERS frame.");
        }

        if (++_blockFrames > Math.Max(MinFrameLimit, MaxHeadBytes / 1024) || block.WrittenCount + payload.Length > 4L * MaxHeadBytes)
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Header block is too large.");
        }

        block.Write(payload);
        if (frame.Has(FrameHeader.EndHeaders))
        {
            (_block, BlockStartedAt) = (null, null);
            ReceiveHeaders(frame.Stream, _decoder.Decode(block.WrittenSpan), _blockHead.Has(FrameHeader.EndStream));
        }
    }

    /// <summary>Frames are never larger than the smallest SETTINGS_MAX_FRAME_SIZE, so that setting is only validated.</summary>
    private void ReceiveSettings(ReadOnlySpan<byte> payload)
    {
        var initialCredit = _initialCredit;
        for (; !payload.IsEmpty; payload = payload[SettingSize..])
        {
            var value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch ((Http2Setting)BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case Http2Setting.EnablePush or Http2Setting.EnableConnectProtocol when value > 1:
                case Http2Setting.MaxFrameSize when value is < FrameHeader.MaxLength or >= 1 << 24:
                    throw Violation("SETTINGS frame with an invalid value.");
                case Http2Setting.HeaderTableSize:
                    _tableSize.IsLowered |= value < HpackDecoder.DefaultTableSize;
                    break;
                case Http2Setting.MaxConcurrentStreams:
                    PeerMaxStreams = (int)Math.Min(value, int.MaxValue);
                    break;
                case Http2Setting.InitialWindowSize:
                    initialCredit = AddCredit(0, value);
                    break;
            }
        }

        ChangeInitialCredit(initialCredit);
        if (!HasSettings)
        {
            (HasSettings, _usedAt) = (true, HeardAt);
        }

        CountReply();
        Put(FrameType.Settings, FrameHeader.Ack, 0, 0);
    }
}
