namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// Gathers what goes out. A small write goes into the next flush as it comes; a large one gets as much of it as is free, and waits for its turn with the
/// rest. So what is small waits for two flushes at most, however much the others send.
/// </summary>
internal sealed partial class MuxState
{
    /// <summary>What a large write may send when it is its turn, bytes.</summary>
    public const int Turn = 64 * 1024;

    /// <summary>No turn begins in a flush that has so many bytes. With one more it still fits the buffers of 128 KiB.</summary>
    private const int FullAt = 60 * 1024;

    /// <summary>A write that needs no turn, bytes.</summary>
    private const int Small = 4 * 1024;
    private readonly Queue<MuxStreamState> _turns = new();

    /// <summary>The last frame of the output and its offset, if it is DATA.</summary>
    private (MuxStreamState? Stream, int At) _lastData;

    public bool HasOutput => _output.Count > 0 || _turns.Count > 0;

    /// <param name="stream">One that this end has not ended, and to which no write is waiting.</param>
    /// <param name="data">Must stay as it is while the write waits.</param>
    /// <returns>False when it waits; an event tells its end.</returns>
    public bool Write(MuxStreamState stream, ReadOnlyMemory<byte> data)
    {
        var isSmall = data.Length <= Small && _output.Count < 2 * FullAt;
        while (!data.IsEmpty && stream.Credit > 0 && (isSmall || (_turns.Count == 0 && _output.Count < FullAt)))
        {
            data = PutData(stream, data);
        }

        if (data.IsEmpty)
        {
            return true;
        }

        stream.Unsent = data;
        TakeTurn(stream);
        return false;
    }

    /// <param name="events">Gets the writes that are over with it.</param>
    /// <param name="output">All that is to be sent now; its array goes back to the shared pool.</param>
    /// <returns>False when there is nothing.</returns>
    public bool TryTakeOutput(List<MuxEvent> events, out ArraySegment<byte> output)
    {
        do
        {
            if (!_turns.TryDequeue(out var stream))
            {
                break;
            }

            stream.IsInTurn = false;
            if (stream.Unsent.IsEmpty)
            {
                // It was closed meanwhile.
                continue;
            }

            // Not a frame each: the other end would pass each on by a system call of its own.
            var until = _output.Count + Turn;
            do
            {
                stream.Unsent = PutData(stream, stream.Unsent);
            }
            while (!stream.Unsent.IsEmpty && stream.Credit > 0 && _output.Count < until);

            if (stream.Unsent.IsEmpty)
            {
                events.Add(new MuxEvent(MuxEventType.Written, stream));
            }
            else
            {
                TakeTurn(stream);
            }
        }
        while (_output.Count < FullAt);

        (output, _lastData) = (_output.Take(), default);
        return output.Count > 0;
    }

    /// <summary>Reads what is there.</summary>
    /// <returns>Bytes; 0 at the end, or for no <paramref name="destination"/> when there is something; null when nothing is there yet, and an event will tell.</returns>
    public int? Read(MuxStreamState stream, Memory<byte> destination)
    {
        if (stream.Received.Count > 0)
        {
            var count = stream.Received.Take(destination.Span);
            Consume(stream, count);
            return count;
        }

        if (stream.HasPeerEnded)
        {
            return 0;
        }

        (stream.IsReading, stream.ReadInto) = (true, destination);
        return null;
    }

    /// <returns>False when it is over already.</returns>
    public static bool TryCancelRead(MuxStreamState stream)
    {
        var waited = stream.IsReading;
        (stream.IsReading, stream.ReadInto) = (false, default);
        return waited;
    }

    private void TakeTurn(MuxStreamState stream)
    {
        if (stream.Unsent.IsEmpty || stream.IsInTurn)
        {
            return;
        }

        if (stream.Credit == 0)
        {
            stream.IsStarved = true;
            return;
        }

        stream.IsInTurn = true;
        _turns.Enqueue(stream);
    }

    /// <returns>What is left.</returns>
    private ReadOnlyMemory<byte> PutData(MuxStreamState stream, ReadOnlyMemory<byte> data)
    {
        var count = Math.Min(Math.Min(data.Length, MuxFrame.MaxPayload), stream.Credit);
        var mergedLength = _output.Count - _lastData.At - MuxFrame.HeadLength + count;
        if (_lastData.Stream == stream && !stream.IsStarved && mergedLength <= MuxFrame.MaxPayload)
        {
            // A message that is written in pieces, such as a head, chunks and trailers, becomes one frame.
            var frame = MuxFrame.Read(_output.Written[_lastData.At..]);
            (frame with { Length = (ushort)mergedLength }).Write(_output.Written[_lastData.At..]);
            data.Span[..count].CopyTo(_output.Append(count));
        }
        else
        {
            var (at, detail) = (_output.Count, stream.IsStarved ? MuxFrame.Starved : (byte)0);
            data.Span[..count].CopyTo(Append(new MuxFrame(MuxFrameType.Data, detail, (ushort)count, stream.Slot, stream.Generation)));
            _lastData = (stream, at);
        }

        (stream.IsStarved, stream.HasSentRecently, stream.Run) = (false, true, 0);
        stream.Credit -= count;
        if (stream.Consumed >= stream.Window / 8)
        {
            // It costs nothing beside the data.
            ReturnCredit(stream);
        }

        return data[count..];
    }
}
