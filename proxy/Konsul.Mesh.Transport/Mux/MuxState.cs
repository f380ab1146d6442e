using System.Buffers.Binary;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// The state machine of one end of a kmux/1 link (docs/internals/kmux.md). It turns input and operations into events and output, without a
/// clock, socket, lock or task. Not thread-safe. The caller supplies the event list and must dispatch it before the next call.
/// </summary>
internal sealed partial class MuxState
{
    /// <summary>The unsent output, in bytes, at which a peer that does not read counts as flooding.</summary>
    private const int FloodAt = 1024 * 1024;
    private readonly MuxLimits _limits;
    private readonly WindowBudget? _budget;
    private readonly MuxSlots _slots = new();
    private readonly FlushBuffer _output = new();
    private readonly BulkWindow _bulk = new();
    private readonly OpenCounter _opens = new();

    /// <summary>Streams and their kinds that are announced only when the round trip ends.</summary>
    private readonly Dictionary<MuxStreamState, byte> _delayed = [];
    private int _maxStreams = MuxLimits.MinStreams;
    private bool _peerSupportsRelease;

    /// <param name="isCaller">Whether this end has made the connection; only it opens streams.</param>
    /// <param name="limits">The limits imposed on the peer.</param>
    /// <param name="budget">For window extensions; without it there are none.</param>
    /// <param name="mayPause">See <see cref="MuxOptions.MayPause"/>.</param>
    public MuxState(bool isCaller, MuxLimits limits, WindowBudget? budget = null, bool mayPause = false)
    {
        (IsCaller, _limits, _budget) = (isCaller, limits, budget);
        ReadOnlySpan<(ushort, int)> settings = [(MaxStreamsKey, limits.MaxStreams), (ConnectionResetKey, 1), (CreditReleaseKey, 1)];
        if (mayPause)
        {
            settings = ((ushort, int)[])[.. settings, (MayPauseKey, 1)];
        }

        var hello = Append(new MuxFrame(MuxFrameType.Hello, 0, (ushort)(settings.Length * HelloItem), 0, 0));
        foreach (var (key, value) in settings)
        {
            BinaryPrimitives.WriteUInt16BigEndian(hello, key);
            BinaryPrimitives.WriteInt32BigEndian(hello[sizeof(ushort)..], value);
            hello = hello[HelloItem..];
        }
    }

    public bool IsCaller { get; }

    /// <summary>Whether the peer has announced <see cref="MuxOptions.MayPause"/>.</summary>
    public bool PeerMayPause { get; private set; }

    /// <summary>The code with which the link failed or closed gracefully; null while it is open.</summary>
    public MuxCode? Failure { get; private set; }

    /// <summary>Whether either end has started to drain the link.</summary>
    public bool IsLeaving { get; private set; }

    /// <summary>Whether the server has. A client also drains a link that it merely has no more use for.</summary>
    public bool IsServerLeaving { get; private set; }

    /// <summary>The time of the next <see cref="Receive"/> or <see cref="Read"/>, on any monotonic clock.</summary>
    public TimeSpan Now { get; set; }

    /// <summary>Whether the peer keeps unread data on <see cref="MuxCode.ConnectionReset"/>. Assumed until its HELLO arrives.</summary>
    public bool PeerSupportsReset { get; private set; } = true;

    public int OpenStreams => _slots.Count;

    public IEnumerable<MuxStreamState> Streams => _slots.All;

    /// <returns>Null at the stream limit, if the server is too far behind, or if the link is draining or closed.</returns>
    public MuxStreamState? TryOpen(byte kind)
    {
        var isClosedToRequests = IsLeaving || _opens.Count >= 2 * _maxStreams;
        if ((isClosedToRequests && kind != MuxStream.Renewal) || Failure is not null || _slots.TryOpen(_maxStreams) is not { } stream)
        {
            return null;
        }

        stream.Received.Attach(_limits.Buffers, stream);
        Put(MuxFrameType.Open, stream, kind);
        CountOpen();
        return stream;
    }

    /// <summary>Half-closes the stream. No write may be pending.</summary>
    /// <param name="unprocessed">Data received since the last write was not processed, so the peer may retry.</param>
    public void End(MuxStreamState stream, bool unprocessed = false)
    {
        if (stream.HasEnded || stream.IsOver)
        {
            return;
        }

        stream.HasEnded = true;
        Put(MuxFrameType.End, stream, unprocessed ? MuxFrame.Unprocessed : (byte)0);
        if (stream.HasPeerEnded)
        {
            Remove(stream);
        }
    }

    /// <summary>Closes the stream, failing pending operations and discarding received data.</summary>
    public void Close(MuxStreamState stream, MuxCode code, List<MuxEvent> events)
    {
        if (!stream.IsOver)
        {
            Put(MuxFrameType.Reset, stream, (byte)code);
            Remove(stream);
        }

        Break(stream, MuxCode.None, events);
        stream.Received.Clear();
        TrimExtension(stream);
    }

    /// <summary>Starts draining. A server asks the client to stop opening streams.</summary>
    public void Leave()
    {
        if (!IsCaller)
        {
            Append(new MuxFrame(MuxFrameType.GoAway, (byte)MuxCode.None, 0, 0, 0));
            IsServerLeaving = true;
        }

        IsLeaving = true;
    }

    /// <summary>Queues a PING.</summary>
    /// <param name="now">Set to measure the round trip.</param>
    public void Ping(TimeSpan? now = null)
    {
        _bulk.Pinged(now);
        Append(new MuxFrame(MuxFrameType.Ping, 0, 0, 0, 0));
    }

    /// <summary>Fails the link and all its streams.</summary>
    public void Fail(MuxCode code, List<MuxEvent> events)
    {
        Failure ??= code;
        foreach (var stream in _slots.All.ToList())
        {
            Remove(stream);
            Break(stream, code, events);
        }

        foreach (var stream in _delayed.Keys)
        {
            stream.Received.Clear();
        }

        _delayed.Clear();
    }

    private void CountOpen()
    {
        if (_opens.Add() is { } ping)
        {
            Append(ping);
        }
    }

    /// <summary>
    /// Announces a stream that the client has opened, or delays it if the client has opened too many in this round trip. A delayed stream
    /// that is canceled costs nothing. A client that paces itself as <see cref="TryOpen"/> does stays far from the flood limits.
    /// </summary>
    private void Accept(MuxStreamState stream, byte kind, List<MuxEvent> events)
    {
        stream.Received.Attach(_limits.Buffers, stream);
        CountOpen();
        var excess = (long)_opens.Count - _limits.MaxStreams - _limits.MaxCanceled;
        if (excess <= 0)
        {
            events.Add(new MuxEvent(MuxEventType.Opened, stream, kind));
            return;
        }

        _delayed.Add(stream, kind);
        if (excess > 10 * _limits.MaxStreams || _delayed.Count > 2 * _limits.MaxStreams)
        {
            Violate(MuxCode.Flood);
        }
    }

    private void AcceptDelayed(List<MuxEvent> events)
    {
        foreach (var (stream, kind) in _delayed)
        {
            events.Add(new MuxEvent(MuxEventType.Opened, stream, kind));
        }

        _delayed.Clear();
    }

    private void Violate(MuxCode code)
    {
        if (Failure is null)
        {
            Failure = code;
            Append(new MuxFrame(MuxFrameType.GoAway, (byte)code, 0, 0, 0));
        }
    }

    /// <returns>Space for the payload.</returns>
    private Span<byte> Append(in MuxFrame frame)
    {
        _lastData = default;
        var room = _output.Append(MuxFrame.HeadLength + frame.Length);
        frame.Write(room);
        return room[MuxFrame.HeadLength..];
    }

    private void Put(MuxFrameType type, MuxStreamState stream, byte detail = 0) =>
        Append(new MuxFrame(type, detail, 0, stream.Slot, stream.Generation));

    private void Remove(MuxStreamState stream)
    {
        stream.IsOver = true;
        _slots.Free(stream, IsCaller);
        _shared -= stream.Window - stream.Extension - MuxLimits.FirstCredit;
        TrimExtension(stream);
    }

    /// <summary>
    /// Buffered data stays readable if the peer had ended the stream or reported a connection reset. Otherwise it is discarded.
    /// </summary>
    private void Break(MuxStreamState stream, MuxCode code, List<MuxEvent> events)
    {
        stream.Fault ??= code;
        if (!stream.Unsent.IsEmpty)
        {
            stream.Unsent = default;
            events.Add(new MuxEvent(MuxEventType.Written, stream, 0, code));
        }

        if (!stream.HasPeerEnded && code != MuxCode.ConnectionReset)
        {
            stream.Received.Clear();
            TrimExtension(stream);
        }

        if (stream is { IsReading: true, IsReadDone: false })
        {
            EndRead(stream, events);
        }
    }

    private static void EndRead(MuxStreamState stream, List<MuxEvent> events)
    {
        var hasResult = stream.ReadCount > 0 || stream.Received.Count > 0 || stream.HasPeerEnded;
        events.Add(new MuxEvent(MuxEventType.Read, stream, stream.ReadCount, hasResult ? null : stream.Fault));
        (stream.IsReading, stream.IsReadDone, stream.ReadInto, stream.ReadCount) = (false, false, default, 0);
    }
}
