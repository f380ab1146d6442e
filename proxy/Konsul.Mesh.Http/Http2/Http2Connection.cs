using System.Buffers.Binary;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// A client's connection that speaks HTTP/2 from its first byte (RFC 9113 section 3.3). One reader tells what came to those who wait for it, on its own thread; what
/// they send then, and what others send until the end of the event loop's turn, leaves in one flush.
/// </summary>
internal sealed partial class Http2Connection : IDisposable, IThreadPoolWorkItem
{
    public const int StreamWindow = 1024 * 1024;
    private const int ConnectionWindow = 4 * 1024 * 1024;

    /// <summary>What each end may send before the other has said anything, bytes.</summary>
    private const int InitialWindow = 65535;
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Http2Stream> _open = [];
    private readonly FlushBuffer _output = new();
    private readonly ReceiveWindow _window = new(ConnectionWindow);
    private readonly TaskCompletionSource _ready = new();
    private readonly Stream _stream;
    private readonly TimeProvider _time;
    private readonly int _maxHeadBytes;
    private readonly HpackDecoder _decoder;
    private readonly ITimer _timer;
    private List<(Http2Stream Stream, StreamEvent What)> _events = [];
    private List<(Http2Stream Stream, StreamEvent What)>? _spareEvents;
    private int _nextId = 1;
    private bool _isLeaving;
    private bool _isClosed;

    /// <param name="stream">Owned.</param>
    /// <param name="maxHeadBytes">Of an answer, and of its trailers.</param>
    /// <param name="time">The clock.</param>
    public Http2Connection(Stream stream, int maxHeadBytes, TimeProvider time)
    {
        (_stream, _maxHeadBytes, _time) = (stream, maxHeadBytes, time);
        _decoder = new HpackDecoder(_maxHeadBytes);
        Loop = (stream as LoopStream)?.Loop;
        _used = _born = time.GetTimestamp();
        var preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;
        preface.CopyTo(_output.Append(preface.Length));
        PutSettings((PushSetting, 0), (WindowSetting, StreamWindow));
        PutCredit(0, ConnectionWindow - InitialWindow);
        _timer = time.CreateTimer(static c => ((Http2Connection)c!).CheckTimeouts(), this, CheckInterval, CheckInterval);
    }

    /// <summary>How long it is kept unused.</summary>
    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long it takes new streams.</summary>
    public required TimeSpan Lifetime { get; init; }

    /// <summary>Where it receives; null where there is no event loop.</summary>
    public EventLoop? Loop { get; private set; }

    /// <summary>Whether it takes no new streams any more.</summary>
    public bool IsLeaving => _isLeaving;

    /// <summary>Whether it never took a stream and never will.</summary>
    public bool IsUseless => _nextId == 1 && (_isLeaving || _maxStreams == 0);

    /// <summary>Why a write fails when it is not the writer's fault.</summary>
    public static IOException RequestBodyRefused(Http2Stream stream) =>
        new("The upstream stopped reading the request body.", stream.Failure);

    /// <summary>Begins to receive. Called once; done when the other end has said what it takes.</summary>
    /// <exception cref="IOException">It does not speak HTTP/2, or is gone.</exception>
    public Task BeginAsync()
    {
        _ = ReceiveAsync();
        return _ready.Task;
    }

    /// <summary>Sends a request's head.</summary>
    /// <param name="stream">A new one.</param>
    /// <param name="head">Of the request.</param>
    /// <param name="isWhole">Whether there is nothing behind it.</param>
    /// <returns>False when it takes no more streams at present.</returns>
    public bool TryOpen(Http2Stream stream, HpackWriter head, bool isWhole)
    {
        DeferredWork after;
        lock (_lock)
        {
            // Where much is unread already, its readers would hold up a new one.
            if (_isLeaving || _open.Count >= _maxStreams || _window.Unread > ConnectionWindow / 2)
            {
                return false;
            }

            stream.Begin(this, _nextId);
            (stream.Credit, stream.HasEnded) = (_firstCredit, isWhole);
            _open.Add(_nextId, stream);
            PutBlock(_nextId, head.Written, isWhole);
            _nextId += 2;
            _isLeaving = _nextId < 0;
            after = Settle();
        }

        RunDeferred(after);
        return true;
    }

    /// <summary>Lets what is open come to its end, and then the connection.</summary>
    public void Leave()
    {
        DeferredWork after;
        lock (_lock)
        {
            _isLeaving = true;
            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>Ends it at once, with all streams.</summary>
    public void Dispose() => Lose(isUnseen: false);

    /// <returns>False when it waits.</returns>
    public bool TryReadHead(Http2Stream stream)
    {
        lock (_lock)
        {
            return stream.ResponseHead is not null || stream.Interim is { Count: > 0 } || !BeginRead(stream, default);
        }
    }

    /// <returns>Null when there is no answer before the answer, or none any more.</returns>
    public ResponseHeaderBlock? TakeInterim(Http2Stream stream)
    {
        lock (_lock)
        {
            return stream.Interim is { Count: > 0 } interim ? interim.Dequeue() : null;
        }
    }

    /// <returns>Null when it waits.</returns>
    public int? Read(Http2Stream stream, Memory<byte> destination)
    {
        int count;
        DeferredWork after;
        lock (_lock)
        {
            if (stream.Received.Count == 0)
            {
                return !stream.HasPeerEnded && BeginRead(stream, destination) ? null : 0;
            }

            count = stream.Received.Take(destination.Span);
            GiveCredit(stream, count);
            after = Settle();
        }

        RunDeferred(after);
        return count;
    }

    /// <summary>The body follows.</summary>
    /// <returns>False when nobody wants it: there is no stream any more, or the answer to a client who asked before.</returns>
    public bool TryBegin(Http2Stream stream, Http2RequestBody upload)
    {
        lock (_lock)
        {
            if (stream.IsOver || stream is { Continue: not null, ResponseHead: not null })
            {
                return false;
            }

            stream.Upload = upload;
            return true;
        }
    }

    /// <returns>False when it waits.</returns>
    /// <exception cref="IOException">The other end takes no more.</exception>
    public bool Write(Http2Stream stream, ReadOnlyMemory<byte> data)
    {
        bool isDone;
        DeferredWork after;
        lock (_lock)
        {
            isDone = !stream.IsOver ? TryWrite(stream, data) : throw RequestBodyRefused(stream);
            after = Settle();
        }

        RunDeferred(after);
        return isDone;
    }

    /// <summary>The request is whole.</summary>
    public void End(Http2Stream stream, IEnumerable<(string Name, string Value)>? trailers)
    {
        var block = trailers is null ? null : RequestHeaderBlock.OfTrailers(trailers);
        DeferredWork after;
        lock (_lock)
        {
            if (stream.IsOver)
            {
                return;
            }

            if (block is { Written.IsEmpty: false })
            {
                PutBlock(stream.Id, block.Written, isLast: true);
            }
            else
            {
                Put(FrameType.Data, FrameHeader.EndStream, stream.Id, 0);
            }

            stream.HasEnded = true;
            RemoveIfOver(stream);
            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>Ends a stream at once, unless it is over.</summary>
    public void Close(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        DeferredWork after;
        lock (_lock)
        {
            Reset(stream, code, failure);
            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>Nobody reads the answer any more. If it is whole, the rest of the request still goes out.</summary>
    public void Leave(Http2Stream stream)
    {
        DeferredWork after;
        lock (_lock)
        {
            GiveCredit(stream, stream.Received.Count);
            stream.Received.Clear();
            if (!stream.HasPeerEnded || stream.Upload is null)
            {
                Reset(stream, Http2ErrorCode.Cancel, ResponseErrors.Truncated());
            }

            after = Settle();
        }

        RunDeferred(after);
    }

    /// <returns>Always true.</returns>
    private static bool BeginRead(Http2Stream stream, Memory<byte> destination)
    {
        if (stream.Failure is { } failure)
        {
            throw failure;
        }

        stream.BeginRead();
        (stream.IsReading, stream.ReadInto) = (true, destination);
        return true;
    }

    private void Reset(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        if (!stream.IsOver)
        {
            BinaryPrimitives.WriteInt32BigEndian(Put(FrameType.Reset, 0, stream.Id, sizeof(int)), (int)code);
            Fail(stream, failure);
        }
    }

    /// <summary>The stream is no more. A whole answer can still be read.</summary>
    private void Fail(Http2Stream stream, Exception failure)
    {
        Remove(stream);
        stream.Failure = stream.HasPeerEnded ? null : failure;
        if (!stream.Unsent.IsEmpty)
        {
            stream.Unsent = default;
            _events.Add((stream, StreamEvent.Written));
        }

        Wake(stream);
        if (!stream.HasEnded)
        {
            _events.Add((stream, StreamEvent.Stop));
        }
    }

    private void RemoveIfOver(Http2Stream stream)
    {
        if (stream is { HasEnded: true, HasPeerEnded: true })
        {
            Remove(stream);
        }
    }

    private void Remove(Http2Stream stream)
    {
        stream.IsOver = true;
        _open.Remove(stream.Id);
        _used = _time.GetTimestamp();
    }

    private void Wake(Http2Stream stream)
    {
        stream.Continue?.TrySetResult();
        if (stream is { IsReading: true, IsReadDone: false })
        {
            stream.IsReadDone = true;
            _events.Add((stream, StreamEvent.Read));
        }
    }

    /// <summary>To be called at the end of whatever is done under the lock.</summary>
    private DeferredWork Settle()
    {
        List<(Http2Stream Stream, StreamEvent What)>? events = null;
        if (_events.Count > 0)
        {
            (events, _events) = (_events, Interlocked.Exchange(ref _spareEvents, null) ?? []);
        }

        return new DeferredWork(events, TryBeginFlush());
    }

    /// <summary>Outside of the lock: whoever is told may do anything.</summary>
    /// <param name="after">What follows from what was done.</param>
    /// <param name="isAtOnce">Whether those who wait go on here; else on the thread pool.</param>
    private void RunDeferred(DeferredWork after, bool isAtOnce = false)
    {
        if (after.MayFlush)
        {
            ScheduleFlush();
        }

        if (after.Events is { } events)
        {
            foreach (var (stream, what) in events)
            {
                stream.Notify(what, isAtOnce);
            }

            events.Clear();
            _spareEvents = events;
        }
    }

    private readonly record struct DeferredWork(List<(Http2Stream Stream, StreamEvent What)>? Events, bool MayFlush);
}
