using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>Parses frames incrementally. Data is copied into a pending read's buffer, or else buffered within the window.</summary>
internal sealed partial class MuxState
{
    private const int HelloItem = sizeof(ushort) + sizeof(int);
    private const int MaxHelloItems = 16;
    private const ushort MaxStreamsKey = 1;
    private const ushort ConnectionResetKey = 2;
    private const ushort CreditReleaseKey = 3;
    private const ushort MayPauseKey = 4;
    private readonly byte[] _held = new byte[HelloItem * MaxHelloItems];
    private readonly List<MuxStreamState> _readsDone = [];
    private int _heldCount;
    private bool _hasHello;
    private MuxFrame _frame;
    private MuxStreamState? _target;
    private int _payloadLeft;

    /// <param name="bytes">Consumed entirely.</param>
    /// <param name="events">Receives the resulting events.</param>
    public void Receive(ReadOnlySpan<byte> bytes, List<MuxEvent> events)
    {
        while (!bytes.IsEmpty && Failure is null)
        {
            if (_payloadLeft == 0)
            {
                if (Hold(ref bytes, MuxFrame.HeadLength))
                {
                    _frame = MuxFrame.Read(_held);
                    Begin(events);
                }

                continue;
            }

            if (_frame.Type == MuxFrameType.Data)
            {
                var part = bytes[..Math.Min(_payloadLeft, bytes.Length)];
                bytes = bytes[part.Length..];
                _payloadLeft -= part.Length;
                Take(part);
            }
            else if (Hold(ref bytes, _frame.Length))
            {
                _payloadLeft = 0;
                TakeControl();
            }
        }

        foreach (var stream in CollectionsMarshal.AsSpan(_readsDone))
        {
            if (stream.IsReadDone)
            {
                EndRead(stream, events);
            }
        }

        _readsDone.Clear();
        if (_output.Count > FloodAt)
        {
            Violate(MuxCode.Flood);
        }
    }

    /// <summary>Accumulates a header or field that must be complete before it is parsed.</summary>
    private bool Hold(ref ReadOnlySpan<byte> bytes, int size)
    {
        var count = Math.Min(size - _heldCount, bytes.Length);
        bytes[..count].CopyTo(_held.AsSpan(_heldCount));
        bytes = bytes[count..];
        _heldCount += count;
        if (_heldCount < size)
        {
            return false;
        }

        _heldCount = 0;
        return true;
    }

    /// <summary>Handles a frame header, which completes a frame without a payload.</summary>
    private void Begin(List<MuxEvent> events)
    {
        if (!HasValidLength(_frame) || _hasHello == (_frame.Type == MuxFrameType.Hello))
        {
            Violate(MuxCode.Violation);
            return;
        }

        _hasHello = true;
        _payloadLeft = _frame.Length;
        switch (_frame.Type)
        {
            case MuxFrameType.Open when !IsCaller && _slots.TryAccept(_frame.Slot, _frame.Generation, _limits.MaxStreams) is { } opened:
                Accept(opened, _frame.Detail, events);
                break;
            case MuxFrameType.Open:
                Violate(MuxCode.Violation);
                break;
            case MuxFrameType.Data or MuxFrameType.End or MuxFrameType.Reset or MuxFrameType.Credit:
                if (!_slots.TryFind(_frame.Slot, _frame.Generation, IsCaller, out _target))
                {
                    Violate(MuxCode.Violation);
                }
                else if (_target is not null)
                {
                    Begin(_target, events);
                }

                break;
            case MuxFrameType.Ping when _frame.Detail != MuxFrame.Ack:
                Append(_frame with { Detail = MuxFrame.Ack });
                break;
            case MuxFrameType.Ping when _opens.TryEndRound(_frame):
                AcceptDelayed(events);
                break;
            case MuxFrameType.Ping:
                _bulk.PingAcknowledged(Now);
                break;
            case MuxFrameType.GoAway when _frame.Detail != (byte)MuxCode.None:
                Failure = (MuxCode)_frame.Detail;
                break;
            case MuxFrameType.GoAway:
                IsServerLeaving |= IsCaller;
                if (!IsLeaving)
                {
                    IsLeaving = true;
                    events.Add(new MuxEvent(MuxEventType.Leaving));
                }

                break;
        }
    }

    private void Begin(MuxStreamState stream, List<MuxEvent> events)
    {
        if (stream.HasPeerEnded && _frame.Type is MuxFrameType.Data or MuxFrameType.End)
        {
            Violate(MuxCode.Violation);
            return;
        }

        switch (_frame.Type)
        {
            case MuxFrameType.Data when _frame.Length > stream.PeerCredit:
                Violate(MuxCode.Overrun);
                break;
            case MuxFrameType.Data:
                stream.PeerCredit -= _frame.Length;
                stream.IsPeerStarved |= _frame.Detail == MuxFrame.Starved;
                stream.IsPeerOutOfCredit = stream.PeerCredit == 0;
                _bulk.Received(stream, _frame.Length);
                if ((_frame.Detail == MuxFrame.Starved || stream.IsPeerOutOfCredit) && _bulk.WantsPing(Now))
                {
                    Ping(Now);
                }

                break;
            case MuxFrameType.End:
                stream.HasPeerEnded = true;
                stream.IsUnprocessed = _frame.Detail == MuxFrame.Unprocessed;
                TrimExtension(stream);
                if (stream.IsReading)
                {
                    Done(stream);
                }

                if (stream.HasEnded)
                {
                    Remove(stream);
                }

                break;
            case MuxFrameType.Reset:
                Remove(stream);
                stream.IsUnprocessed |= _frame.Detail == (byte)MuxCode.Refused;
                Break(stream, (MuxCode)_frame.Detail, events);
                if (stream.Received.Count == 0)
                {
                    _delayed.Remove(stream);
                }

                break;
        }
    }

    private static bool HasValidLength(in MuxFrame frame) => frame.Type switch
    {
        MuxFrameType.Hello => frame.Length <= HelloItem * MaxHelloItems && frame.Length % HelloItem == 0,
        MuxFrameType.Data => frame.Length is > 0 and <= MuxFrame.MaxPayload,
        MuxFrameType.Credit => frame.Length == sizeof(int),
        <= MuxFrameType.GoAway => frame.Length == 0,
        _ => false,
    };

    private void Take(ReadOnlySpan<byte> data)
    {
        if (_target is not { IsOver: false } stream)
        {
            // The frame was in flight when this end closed the stream.
            return;
        }

        if (!stream.IsReading || stream.Received.Count > 0)
        {
            stream.Received.Append(data, _limits.Buffers.Pool);
            return;
        }

        var count = Math.Min(data.Length, stream.ReadInto.Length - stream.ReadCount);
        data[..count].CopyTo(stream.ReadInto.Span[stream.ReadCount..]);
        stream.ReadCount += count;
        stream.Received.Append(data[count..], _limits.Buffers.Pool);
        Done(stream);
        Consume(stream, count);
    }

    /// <summary>Defers the read's completion to the end of the batch, which may hold more data for it.</summary>
    private void Done(MuxStreamState stream)
    {
        if (!stream.IsReadDone)
        {
            stream.IsReadDone = true;
            _readsDone.Add(stream);
        }
    }

    private void TakeControl()
    {
        if (_frame.Type == MuxFrameType.Hello)
        {
            PeerSupportsReset = false;
            for (var item = _held.AsSpan(0, _frame.Length); !item.IsEmpty; item = item[HelloItem..])
            {
                PeerSupportsReset |= BinaryPrimitives.ReadUInt16BigEndian(item) == ConnectionResetKey;
                _peerSupportsRelease |= BinaryPrimitives.ReadUInt16BigEndian(item) == CreditReleaseKey;
                PeerMayPause |= BinaryPrimitives.ReadUInt16BigEndian(item) == MayPauseKey;
                if (BinaryPrimitives.ReadUInt16BigEndian(item) == MaxStreamsKey)
                {
                    _maxStreams =
                        Math.Clamp(BinaryPrimitives.ReadInt32BigEndian(item[sizeof(ushort)..]), MuxLimits.MinStreams, ushort.MaxValue);
                }
            }

            return;
        }

        if (_target is not { IsOver: false } stream)
        {
            return;
        }

        var more = BinaryPrimitives.ReadInt32BigEndian(_held);
        if (more > 0 && _frame.Detail == MuxFrame.Release)
        {
            TakeRelease(stream, more);
            return;
        }

        if (more <= 0 || more > int.MaxValue - stream.Credit)
        {
            Violate(MuxCode.Violation);
            return;
        }

        stream.Credit += more;
        TakeTurn(stream);
    }
}
