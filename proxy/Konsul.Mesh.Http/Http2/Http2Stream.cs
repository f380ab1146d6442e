using System.IO.Pipelines;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// Either end of an HTTP/2 stream, with heads and trailers in text form. It allows one reader and one writer at a time. They continue on
/// the thread that receives from the connection, and must not block it.
/// </summary>
/// <remarks>The internal state belongs to the connection and changes only under its lock.</remarks>
public abstract class Http2Stream : IDisposable, IResettable, IValueTaskSource<int>
{
    internal ReceiveWindow Window;
    private ManualResetValueTaskSourceCore<int> _reading;
    private CancellationTokenRegistration _readRegistration;
    private volatile bool _hasPeerEnded;

    private protected Http2Stream()
    {
    }

    public int Id { get; private set; }

    /// <summary>The received start line, <c>name: value</c> lines and empty line. Valid until <see cref="Dispose"/>.</summary>
    public ReadOnlyMemory<byte> Head => HeadText;

    /// <summary>The received trailers as <c>name: value</c> lines. Valid once the body has been read to its end.</summary>
    public ReadOnlyMemory<byte> Trailers => TrailerText;

    /// <summary>Body bytes that can be read without waiting. It is the whole rest if <see cref="HasPeerEnded"/> was true before.</summary>
    public int Available => Received.Count;

    /// <summary>Whether END_STREAM was received.</summary>
    public bool HasPeerEnded
    {
        get => _hasPeerEnded;
        internal set => _hasPeerEnded = value;
    }

    /// <summary>Whether a read would throw now: the received message is incomplete, and all that arrived of it was read.</summary>
    public bool HasFailed => Failure is not null && Available == 0;

    internal Http2Connection Connection { get; private set; } = null!;

    internal ArraySegment<byte> HeadText { get; set; }

    internal ArraySegment<byte> TrailerText { get; set; }

    /// <summary>Whether the request head or the final response head was received.</summary>
    internal bool HasHead { get; set; }

    /// <summary>Whether the final response head was sent.</summary>
    internal bool HasResponded { get; set; }

    /// <summary>Whether END_STREAM was sent.</summary>
    internal bool HasEnded { get; set; }

    /// <summary>Whether the connection has forgotten the stream. What was received before can still be read.</summary>
    internal bool IsClosed { get; set; }

    internal bool IsDisposed { get; set; }

    /// <summary>Why the received message is incomplete.</summary>
    internal Exception? Failure { get; set; }

    /// <summary>The remainder of the received Content-Length; negative without one.</summary>
    internal long Promised { get; set; } = -1;

    internal ByteRing Received { get; } = new();

    /// <summary>Timestamp of the last WINDOW_UPDATE sent; 0 before the first.</summary>
    internal long CreditedAt { get; set; }

    /// <summary>Bytes that may still be sent.</summary>
    internal long Credit { get; set; }

    internal PendingWrite? Write { get; set; }

    internal bool IsReading { get; private set; }

    /// <summary>Whether the pending read's event is queued. It still takes further data until the lock is released.</summary>
    internal bool IsReadDone { get; set; }

    /// <summary>The reader's memory.</summary>
    internal Memory<byte> ReadInto { get; private set; }

    internal int ReadCount { get; set; }

    internal CancellationToken ReadCancellation { get; private set; }

    internal Exception? ReadFailure { get; set; }

    private protected short ReadToken => _reading.Version;

    /// <summary>Reads body bytes. Those that arrived before a reset are delivered before the error.</summary>
    /// <param name="buffer">If it is empty, the read waits for data or for the end, and returns 0.</param>
    /// <param name="cancellation">Cancels only this read, and loses no data.</param>
    /// <returns>0 at the end of the body.</returns>
    /// <exception cref="IOException">The stream was reset or lost its connection.</exception>
    public ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellation = default)
    {
        if (Connection.TryRead(this, buffer, out var count, out var failure, cancellation))
        {
            return failure is null ? new ValueTask<int>(count) : ValueTask.FromException<int>(failure);
        }

        _readRegistration = cancellation.UnsafeRegister(
            static (s, token) => ((Http2Stream)s!).Connection.CancelRead((Http2Stream)s, token), this);
        return new ValueTask<int>(this, _reading.Version);
    }

    /// <summary>Sends body bytes. Completes synchronously unless flow control or a full output buffer delays them.</summary>
    /// <exception cref="IOException">The stream has ended, was reset or lost its connection.</exception>
    public ValueTask WriteAsync(ReadOnlyMemory<byte> data, bool endStream) => Connection.Write(this, data, endStream);

    /// <summary>Ends the stream. Does nothing if it has ended or was reset.</summary>
    /// <param name="trailerText">Lines of <c>name: value</c>; empty for none.</param>
    public void WriteTrailers(ReadOnlySpan<byte> trailerText)
    {
        var block = HpackWriter.Begin();
        block.WriteFields(trailerText, skipsHost: false);
        Connection.WriteBlock(this, block.Written, endStream: true);
    }

    /// <summary>Sends RST_STREAM and fails the pending read and write, unless the stream is closed. Callable from any thread.</summary>
    public void Reset(Http2ErrorCode code)
    {
        if (!IsClosed)
        {
            Connection.Reset(this, code, new IOException($"The stream was reset: {code}."));
        }
    }

    /// <summary>Frees the buffers, returns their flow-control credit, and resets the stream if it is unfinished.</summary>
    public void Dispose()
    {
        Connection.Release(this);
        GC.SuppressFinalize(this);
    }

    bool IResettable.TryReset() => Connection.TryShed(this);

    int IValueTaskSource<int>.GetResult(short token)
    {
        _readRegistration.Unregister();
        _readRegistration = default;
        return _reading.GetResult(token);
    }

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _reading.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _reading.OnCompleted(next, state, token, flags);

    internal void Attach(Http2Connection connection, int id) => (Connection, Id) = (connection, id);

    internal void BeginRead(Memory<byte> destination, CancellationToken cancellation)
    {
        _reading.Reset();
        (IsReading, ReadInto, ReadCount, ReadCancellation, ReadFailure) = (true, destination, 0, cancellation, null);
    }

    /// <summary>Under the lock: fixes the result of the pending read and lets go of the reader's memory.</summary>
    internal void EndRead()
    {
        (IsReading, IsReadDone, ReadInto) = (false, false, default);
        if (ReadCount == 0 && Available == 0)
        {
            ReadFailure ??= Failure;
        }
    }

    /// <summary>Under the lock, when the stream is reset or loses its connection.</summary>
    /// <returns>Whether <see cref="StreamEvent.Aborted"/> is to be delivered.</returns>
    internal abstract bool MarkAborted();

    /// <param name="scheduler">Where a waiting reader or writer continues; null for inline.</param>
    internal virtual void Notify(StreamEvent what, PipeScheduler? scheduler)
    {
        if (scheduler is not null)
        {
            scheduler.Schedule(
                what == StreamEvent.Read
                    ? static s => ((Http2Stream)s!).Notify(StreamEvent.Read, null)
                    : static s => ((Http2Stream)s!).Notify(StreamEvent.Written, null),
                this);
        }
        else if (what == StreamEvent.Written)
        {
            Write!.Complete();
        }
        else if (ReadFailure is { } failure)
        {
            _reading.SetException(failure);
        }
        else
        {
            _reading.SetResult(ReadCount);
        }
    }
}
