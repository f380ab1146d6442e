using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Http2;

/// <summary>What goes out: frames at once, bodies as far as the other end's windows reach and the last flush has gone. All under the lock.</summary>
internal sealed partial class Http2Connection
{
    private const int PushSetting = 2;
    private const int MaxStreamsSetting = 3;
    private const int WindowSetting = 4;

    /// <summary>Bytes for one flush after which bodies wait for the next.</summary>
    private const int FullAt = 128 * 1024;
    private readonly Queue<Http2Stream> _turns = new();
    private long _credit = InitialWindow;
    private long _firstCredit = InitialWindow;
    private int _maxStreams = int.MaxValue;

    /// <returns>False when something is left, which goes out later.</returns>
    private bool TryWrite(Http2Stream stream, ReadOnlyMemory<byte> data)
    {
        stream.Unsent = data;
        while (_turns.Count == 0 && TrySend(stream))
        {
            // Frame by frame.
        }

        if (stream.Unsent.IsEmpty)
        {
            return true;
        }

        stream.BeginWrite();
        Queue(stream);
        return false;
    }

    /// <summary>Bodies that wait, one frame each in turn.</summary>
    private void SendInTurn()
    {
        while (_credit > 0 && _output.Count < FullAt && _turns.TryDequeue(out var stream))
        {
            stream.IsInTurn = false;
            if (TrySend(stream) && stream.Unsent.IsEmpty)
            {
                _events.Add((stream, StreamEvent.Written));
            }
            else
            {
                Queue(stream);
            }
        }
    }

    private void Queue(Http2Stream stream)
    {
        if (stream is { IsInTurn: false, Credit: > 0, Unsent.IsEmpty: false })
        {
            stream.IsInTurn = true;
            _turns.Enqueue(stream);
        }
    }

    /// <summary>One frame of what the stream has.</summary>
    private bool TrySend(Http2Stream stream)
    {
        var count = (int)Math.Min(Math.Min(stream.Unsent.Length, FrameHeader.MaxLength), Math.Min(stream.Credit, _credit));
        if (count <= 0 || _output.Count >= FullAt)
        {
            return false;
        }

        stream.Unsent.Span[..count].CopyTo(Put(FrameType.Data, 0, stream.Id, count));
        stream.Unsent = stream.Unsent[count..];
        stream.Credit -= count;
        _credit -= count;
        return true;
    }

    /// <returns>Room for what the frame announces.</returns>
    private Span<byte> Put(FrameType type, int flags, int stream, int length)
    {
        var room = _output.Append(FrameHeader.Size + length);
        new FrameHeader(type, (byte)flags, stream, length).Write(room);
        return room[FrameHeader.Size..];
    }

    private void PutBlock(int stream, ReadOnlySpan<byte> block, bool isLast)
    {
        var (type, flags) = (FrameType.Headers, isLast ? FrameHeader.EndStream : 0);
        do
        {
            var part = block[..Math.Min(block.Length, FrameHeader.MaxLength)];
            block = block[part.Length..];
            part.CopyTo(Put(type, flags | (block.IsEmpty ? FrameHeader.EndHeaders : 0), stream, part.Length));
            (type, flags) = (FrameType.Continuation, 0);
        }
        while (!block.IsEmpty);
    }
}
