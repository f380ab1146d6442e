using System.IO.Pipelines;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// The base of client and server HTTP/2 connections (RFC 9113): framing, stream states, flow control and I/O. One lock guards the
/// connection and its streams. Callbacks are queued under it and run after it is released. Output is flushed at the end of the event loop's
/// turn.
/// </summary>
public abstract partial class Http2Connection : IDisposable, IThreadPoolWorkItem
{
    /// <summary>The size of every window before SETTINGS and WINDOW_UPDATE change it.</summary>
    private protected const int InitialWindow = 65535;
    private readonly Stream _stream;
    private List<(Http2Stream Stream, StreamEvent What)> _events = [];
    private List<(Http2Stream Stream, StreamEvent What)>? _spareEvents;

    /// <param name="stream">Owned.</param>
    /// <param name="maxHeadBytes">The size limit of a received head or trailers, as text.</param>
    /// <param name="streamWindow">Unread bytes per stream, at first.</param>
    /// <param name="connectionWindow">Unread bytes per connection, at first.</param>
    /// <param name="buffers">Under a memory limit, streams start with a smaller window and draw the rest from it.</param>
    private protected Http2Connection(
        Stream stream, TimeProvider time, int maxHeadBytes, int streamWindow, int connectionWindow, BufferBudget buffers)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(streamWindow, InitialWindow);
        ArgumentOutOfRangeException.ThrowIfLessThan(connectionWindow, InitialWindow);
        (_stream, Time, MaxHeadBytes, _streamWindow) = (stream, time, maxHeadBytes, streamWindow);
        (_buffers, InitialStreamWindow) = (buffers, buffers.InitialWindow(streamWindow, divisor: 4096));
        _window = new ReceiveWindow(InitialWindow) { Size = connectionWindow };
        _decoder = new HpackDecoder(maxHeadBytes);
        _loop = stream is LoopStream { StaysOnLoop: true } onLoop ? onLoop.Loop : null;
        _usedAt = HeardAt = CreatedAt = time.GetTimestamp();
    }

    /// <summary>Whether the connection closes after its last stream.</summary>
    internal bool IsLeaving { get; private protected set; }

    private protected static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    private protected Lock Sync { get; } = new();

    private protected TimeProvider Time { get; }

    /// <summary>The streams that are open or half-closed.</summary>
    private protected Dictionary<int, Http2Stream> Streams { get; } = [];

    /// <summary>The highest stream ID in use so far.</summary>
    private protected int LastId { get; set; }

    private protected int MaxHeadBytes { get; }

    /// <inheritdoc cref="Http2ServerOptions.IsPublic"/>
    private protected bool IsPublic { get; init; }

    /// <summary>Closes the connection at once, and fails its streams.</summary>
    public void Dispose()
    {
        Close(unprocessed: false);
        GC.SuppressFinalize(this);
    }

    /// <param name="stream">Without a pending read.</param>
    /// <param name="destination">Kept by a pending read.</param>
    /// <param name="count">Bytes read.</param>
    /// <param name="failure">Set instead if the read fails.</param>
    /// <param name="cancellation">Identifies a pending read for <see cref="CancelRead"/>.</param>
    /// <returns>False if the read is pending.</returns>
    internal bool TryRead(
        Http2Stream stream, Memory<byte> destination, out int count, out Exception? failure, CancellationToken cancellation)
    {
        (count, failure) = (0, null);
        bool hasData;
        DeferredWork after;
        lock (Sync)
        {
            hasData = stream.Received.Count > 0;
            if (hasData)
            {
                count = stream.Received.Take(destination.Span);
                GiveCredit(stream, count);
            }
            else
            {
                failure = stream.Failure ?? (stream.IsDisposed ? new IOException("The stream was disposed.") : null);
                if (stream.HasPeerEnded || failure is not null)
                {
                    return true;
                }

                stream.BeginRead(destination, cancellation);
                if (!TryGrantAssumedWindow(stream))
                {
                    return false;
                }
            }

            after = Settle();
        }

        RunDeferred(after);
        return hasData;
    }

    internal void CancelRead(Http2Stream stream, CancellationToken cancellation)
    {
        DeferredWork after;
        lock (Sync)
        {
            // The callback may be a late one for an earlier read.
            if (!stream.IsReading || stream.ReadCancellation != cancellation)
            {
                return;
            }

            stream.ReadFailure = new OperationCanceledException(cancellation);
            Wake(stream);
            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>Resets a stream unless it is closed.</summary>
    internal void Reset(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        DeferredWork after;
        lock (Sync)
        {
            ResetStream(stream, code, failure);
            after = Settle();
        }

        RunDeferred(after);
    }

    internal void Release(Http2Stream stream)
    {
        ArraySegment<byte> head;
        DeferredWork after;
        lock (Sync)
        {
            if (stream.IsDisposed)
            {
                return;
            }

            (head, stream.HeadText, stream.IsDisposed) = (stream.HeadText, default, true);
            OnReleased(stream);
            DiscardUnread(stream);
            after = Settle();
        }

        HeaderText.Return(head);
        RunDeferred(after);
    }

    /// <summary>Under the lock, when a stream is disposed. Resets it if it is unfinished.</summary>
    private protected abstract void OnReleased(Http2Stream stream);

    /// <summary>The error that a stream's reader gets for the peer's violation of the protocol.</summary>
    private protected abstract IOException Invalid(string reason);

    private protected void Open(Http2Stream stream, int id)
    {
        stream.Attach(this, id);
        stream.Received.Attach(_buffers, stream);
        (stream.Window, stream.Credit) = (new ReceiveWindow(InitialStreamWindow), _initialCredit);
        Streams.Add(id, stream);
    }

    private protected void ResetStream(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        if (!stream.IsClosed)
        {
            PutReset(stream.Id, code);
            Fail(stream, failure);
        }
    }

    /// <summary>Closes a stream abnormally. A message that was received completely can still be read.</summary>
    private protected void Fail(Http2Stream stream, Exception failure)
    {
        Remove(stream);
        stream.Failure = stream.HasPeerEnded ? null : failure;
        if (stream.MarkAborted())
        {
            Raise(stream, StreamEvent.Aborted);
        }

        if (stream.Write is { Unsent.IsEmpty: false } write)
        {
            (write.Unsent, write.Failure) = (default, WriteFailure(stream));
            Raise(stream, StreamEvent.Written);
        }

        Wake(stream);
    }

    private protected void Wake(Http2Stream stream)
    {
        if (stream is { IsReading: true, IsReadDone: false })
        {
            stream.IsReadDone = true;
            Raise(stream, StreamEvent.Read);
        }
    }

    private protected void Raise(Http2Stream stream, StreamEvent what) => _events.Add((stream, what));

    /// <summary>The last step under the lock. Its result goes to <see cref="RunDeferred"/>.</summary>
    private protected DeferredWork Settle()
    {
        if (IsLeaving && Streams.Count == 0 && !_isFinished)
        {
            Finish(Http2ErrorCode.None);
        }

        var mustFlush = !_isFlushing && !_isClosed && (_output.Count > 0 || _isFinished);
        _isFlushing |= mustFlush;
        return new DeferredWork(_events.Count > 0 ? TakeEvents() : null, mustFlush);
    }

    /// <summary>Outside the lock, because callbacks may call back into the connection.</summary>
    /// <param name="after">From <see cref="Settle"/>.</param>
    /// <param name="isInline">Whether readers and writers continue within this call. Only the connection's own I/O allows that.</param>
    private protected void RunDeferred(DeferredWork after, bool isInline = false)
    {
        if (after.MustFlush)
        {
            ScheduleFlush();
        }

        if (after.Events is { } events)
        {
            Deliver(events, isInline ? null : _loop ?? PipeScheduler.ThreadPool);
        }
    }

    private List<(Http2Stream Stream, StreamEvent What)> TakeEvents()
    {
        var events = _events;
        foreach (var (stream, what) in events)
        {
            if (what == StreamEvent.Read)
            {
                stream.EndRead();
            }
        }

        _events = Interlocked.Exchange(ref _spareEvents, null) ?? [];
        return events;
    }

    private void Deliver(List<(Http2Stream Stream, StreamEvent What)> events, PipeScheduler? scheduler)
    {
        foreach (var (stream, what) in events)
        {
            try
            {
                stream.Notify(what, scheduler);
            }
            catch (Exception e)
            {
                // The remaining events are still delivered, or their streams would hang.
                Close(unprocessed: false, e);
            }
        }

        events.Clear();
        Volatile.Write(ref _spareEvents, events);
    }

    private void RemoveIfEnded(Http2Stream stream)
    {
        if (stream is { HasEnded: true, HasPeerEnded: true })
        {
            Remove(stream);
        }
    }

    private void Remove(Http2Stream stream)
    {
        stream.IsClosed = true;
        Streams.Remove(stream.Id);
        if (Streams.Count == 0)
        {
            _usedAt = Time.GetTimestamp();
        }
    }

    private protected readonly record struct DeferredWork(List<(Http2Stream Stream, StreamEvent What)>? Events, bool MustFlush);
}
