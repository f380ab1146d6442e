using System.Buffers.Binary;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Writes frames to the output buffer. Only DATA waits for the peer's windows and for space in the buffer.</summary>
public abstract partial class Http2Connection
{
    /// <summary>Acknowledgements, credits and refusals that may queue up for a peer that does not read (CVE-2019-9512 to 9515).</summary>
    private const int MaxUnsentReplies = 10_000;
    private const int SettingSize = 6;
    private protected const int SmallWrite = 4 * 1024;
    private readonly FlushBuffer _output = new();

    /// <summary>Streams that have data to send and credit for it.</summary>
    private readonly Queue<Http2Stream> _sendQueue = new();

    /// <summary>The same for the writes that may use <see cref="ReservedCredit"/>. They go first.</summary>
    private readonly Queue<Http2Stream> _smallQueue = new();
    private long _credit = InitialWindow;
    private long _initialCredit = InitialWindow;
    private int _unsentReplies;

    /// <summary>Whether the peer has lowered SETTINGS_HEADER_TABLE_SIZE, and whether a header block has confirmed that.</summary>
    private (bool IsLowered, bool IsConfirmed) _tableSize;

    /// <summary>Bytes that wait for the next flush.</summary>
    private protected int Unflushed => _output.Count;

    /// <summary>The part of the peer's connection window that only small writes may use.</summary>
    private protected long ReservedCredit { get; set; }

    /// <summary>The connection credit that any write may use; zero or less if there is none.</summary>
    private protected long SharedCredit => _credit - ReservedCredit;

    /// <summary>The RST_STREAM frames that this end has sent.</summary>
    private protected int ResetsSent { get; private set; }

    /// <summary>
    /// Bytes of DATA that the next flush can still take. Room is left for other frames, which would otherwise make the buffer grow.
    /// </summary>
    private int OutputRoom => ((_buffers.SavesMemory ? 15 : 127) * 1024) - _output.Count;

    internal ValueTask Write(Http2Stream stream, ReadOnlyMemory<byte> data, bool endStream)
    {
        var result = ValueTask.CompletedTask;
        DeferredWork after;
        lock (Sync)
        {
            if (stream.IsClosed || stream.HasEnded)
            {
                return ValueTask.FromException(WriteFailure(stream));
            }

            if (data.IsEmpty && endStream)
            {
                PutData(stream, default, endStream: true);
            }

            var isSmall = ReservedCredit > 0 && data.Length <= SmallWrite;
            while (QueueOf(isSmall).Count == 0 && TrySend(stream, ref data, endStream, isSmall))
            {
                // One frame per iteration.
            }

            if (!data.IsEmpty)
            {
                result = (stream.Write ??= new PendingWrite()).Begin(data, endStream, isSmall);
                Enqueue(stream);
                CheckSoon();
            }

            after = Settle();
        }

        RunDeferred(after);
        return result;
    }

    /// <summary>Sends a header block, or for an empty one an empty DATA frame. Does nothing on a stream that has ended.</summary>
    internal void WriteBlock(Http2Stream stream, ReadOnlySpan<byte> block, bool endStream, bool isInterim = false)
    {
        DeferredWork after;
        lock (Sync)
        {
            if (stream.IsClosed || stream.HasEnded || (isInterim && stream.HasResponded))
            {
                return;
            }

            if (stream.Write is { Unsent.IsEmpty: false })
            {
                throw new InvalidOperationException("A write is still in progress.");
            }

            if (block.IsEmpty)
            {
                PutData(stream, default, endStream);
            }
            else
            {
                PutBlock(stream.Id, block, endStream);
                (stream.HasEnded, stream.HasResponded) = (endStream, !isInterim);
                RemoveIfEnded(stream);
            }

            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>The error for a write to a stream that takes no more.</summary>
    private protected abstract IOException WriteFailure(Http2Stream stream);

    /// <returns>Space for the payload.</returns>
    private protected Span<byte> Put(FrameType type, int flags, int stream, int length)
    {
        var frame = _output.Append(FrameHeader.Size + length);
        new FrameHeader(type, (byte)flags, stream, length).Write(frame);
        return frame[FrameHeader.Size..];
    }

    /// <summary>Queues the first bytes of the connection: the magic, if any, the settings and the connection window.</summary>
    private protected void PutPreface(ReadOnlySpan<byte> magic, params ReadOnlySpan<(Http2Setting Id, int Value)> settings)
    {
        magic.CopyTo(_output.Append(magic.Length));
        var payload = Put(FrameType.Settings, 0, 0, settings.Length * SettingSize);
        foreach (var (id, value) in settings)
        {
            BinaryPrimitives.WriteInt16BigEndian(payload, (short)id);
            BinaryPrimitives.WriteInt32BigEndian(payload[2..], value);
            payload = payload[SettingSize..];
        }

        PutCredit(0, _window.TakeOwed());
    }

    private protected void PutBlock(int stream, ReadOnlySpan<byte> block, bool endStream)
    {
        if (_tableSize is (IsLowered: true, IsConfirmed: false))
        {
            // Decoders insist on the update (RFC 7541 section 4.2). The encoder uses no dynamic table, so size 0 settles it for good.
            _tableSize.IsConfirmed = true;
            block = (byte[])[0x20, .. block];
        }

        var (type, flags) = (FrameType.Headers, endStream ? FrameHeader.EndStream : 0);
        do
        {
            var part = block[..Math.Min(block.Length, FrameHeader.MaxLength)];
            block = block[part.Length..];
            part.CopyTo(Put(type, flags | (block.IsEmpty ? FrameHeader.EndHeaders : 0), stream, part.Length));
            (type, flags) = (FrameType.Continuation, 0);
        }
        while (!block.IsEmpty);
    }

    private protected void PutReset(int stream, Http2ErrorCode code)
    {
        LastResetId = Math.Max(LastResetId, stream);
        ResetsSent++;
        BinaryPrimitives.WriteInt32BigEndian(Put(FrameType.Reset, 0, stream, sizeof(int)), (int)code);
    }

    private protected void PutGoAway(int lastStream, Http2ErrorCode code)
    {
        var payload = Put(FrameType.GoAway, 0, 0, 2 * sizeof(int));
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStream);
        BinaryPrimitives.WriteInt32BigEndian(payload[sizeof(int)..], (int)code);
    }

    /// <summary>Accounts for a frame that the peer can make this end send at will.</summary>
    /// <exception cref="Http2Exception">Too many of them are waiting.</exception>
    private protected void CountReply()
    {
        _unsentReplies++;
        CheckUnsentReplies();
    }

    private void CheckUnsentReplies()
    {
        if (_unsentReplies > MaxUnsentReplies)
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Too many unread acknowledgements and resets.");
        }
    }

    private void PutCredit(int stream, int credit)
    {
        if (credit > 0 && !_isFinished)
        {
            _unsentReplies++;
            BinaryPrimitives.WriteInt32BigEndian(Put(FrameType.WindowUpdate, 0, stream, sizeof(int)), credit);
        }
    }

    private void PutData(Http2Stream stream, ReadOnlySpan<byte> data, bool endStream)
    {
        data.CopyTo(Put(FrameType.Data, endStream ? FrameHeader.EndStream : 0, stream.Id, data.Length));
        stream.Credit -= data.Length;
        _credit -= data.Length;
        stream.HasEnded = endStream;
        RemoveIfEnded(stream);
    }

    /// <summary>Sends one frame from the start of the data.</summary>
    private bool TrySend(Http2Stream stream, ref ReadOnlyMemory<byte> data, bool endStream, bool isSmall)
    {
        var credit = Math.Min(stream.Credit, CreditFor(isSmall));
        var count = (int)Math.Min(Math.Min(data.Length, FrameHeader.MaxLength), Math.Max(0, credit));
        count = Math.Min(count, OutputRoom);
        if (count <= 0)
        {
            return false;
        }

        PutData(stream, data.Span[..count], endStream && count == data.Length);
        data = data[count..];
        return true;
    }

    private Queue<Http2Stream> QueueOf(bool isSmall) => isSmall ? _smallQueue : _sendQueue;

    private long CreditFor(bool isSmall) => isSmall ? _credit : SharedCredit;

    /// <summary>Continues the pending writes, round robin by frame.</summary>
    private void SendQueued()
    {
        SendQueued(isSmall: true);
        SendQueued(isSmall: false);
    }

    private void SendQueued(bool isSmall)
    {
        while (CreditFor(isSmall) > 0 && OutputRoom > 0 && QueueOf(isSmall).TryDequeue(out var stream))
        {
            var write = stream.Write!;
            var data = write.Unsent;
            var isComplete = TrySend(stream, ref data, write.EndsStream, isSmall) && data.IsEmpty;
            (write.Unsent, write.IsQueued) = (isComplete ? default : data, false);
            if (isComplete)
            {
                Raise(stream, StreamEvent.Written);
            }
            else
            {
                Enqueue(stream);
            }
        }
    }

    private void Enqueue(Http2Stream stream)
    {
        if (stream is { Credit: > 0, Write: { IsQueued: false, Unsent.IsEmpty: false } write })
        {
            write.IsQueued = true;
            QueueOf(write.IsSmall).Enqueue(stream);
        }
    }

    /// <summary>Drops closed streams from a queue, where they would pile up while the connection has no credit.</summary>
    private void Prune(Queue<Http2Stream> queue)
    {
        for (var left = queue.Count > 2 * Streams.Count ? queue.Count : 0; left > 0; left--)
        {
            if (queue.Dequeue() is { IsClosed: false } stream)
            {
                queue.Enqueue(stream);
            }
        }
    }
}
