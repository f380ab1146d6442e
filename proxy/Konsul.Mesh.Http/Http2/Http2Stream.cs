using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// One request's stream: what its connection knows of it, and the body of its answer. For one reader and one writer at a time; who waits goes on on the thread
/// that received, and must not block it. Disposing before the end takes the request back.
/// </summary>
/// <remarks>What can be set from outside is changed by the connection alone, under its lock.</remarks>
internal sealed class Http2Stream : ReadOnlyStream, IValueTaskSource<int>, IValueTaskSource
{
    private ManualResetValueTaskSourceCore<int> _reading;
    private ManualResetValueTaskSourceCore<bool> _writing;
    private Http2Connection _connection = null!;
    private CancellationToken _cancellation;
    private CancellationTokenRegistration _registration;
    private int _isDisposed;

    public int Id { get; private set; }

    /// <summary>Whether the answer has no body, whatever its Content-Length says.</summary>
    public bool IsHead { get; init; }

    /// <summary>Whether it may be sent again when the connection is lost without an answer.</summary>
    public bool IsRepeatable { get; init; }

    /// <summary>Answers before the answer that nobody has taken yet; null when nobody will.</summary>
    public Queue<ResponseHeaderBlock>? Interim { get; init; }

    /// <summary>How many there were.</summary>
    public int InterimCount { get; set; }

    /// <summary>Done when the other end has said anything; for a body that waits for that.</summary>
    public TaskCompletionSource? Continue { get; init; }

    /// <summary>The head of the answer.</summary>
    public ResponseHeaderBlock? ResponseHead { get; set; }

    public ResponseHeaderBlock? Trailers { get; set; }

    /// <summary>Gets the trailers.</summary>
    public HttpResponseMessage? Response { get; set; }

    /// <summary>What Content-Length promises still; below 0 where there is none.</summary>
    public long Promised { get; set; } = -1;

    /// <summary>Why there is no whole answer.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Whether the connection has forgotten it. What came before that can still be read.</summary>
    public bool IsOver { get; set; }

    /// <summary>Whether the request is whole.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether the answer is whole.</summary>
    public bool HasPeerEnded { get; set; }

    public ReceiveWindow Window { get; } = new(Http2Connection.StreamWindow);

    /// <summary>What came and was not read yet.</summary>
    public ByteRing Received { get; } = new();

    public bool IsReading { get; set; }

    /// <summary>Whether the read is to be told, and only takes what comes meanwhile.</summary>
    public bool IsReadDone { get; set; }

    /// <summary>Where a read that waits wants its bytes; the reader's memory.</summary>
    public Memory<byte> ReadInto { get; set; }

    /// <summary>What has come for it so far, bytes.</summary>
    public int ReadCount { get; set; }

    /// <summary>Bytes that may still be sent.</summary>
    public long Credit { get; set; }

    /// <summary>What is left of a write that waits; the writer's memory.</summary>
    public ReadOnlyMemory<byte> Unsent { get; set; }

    /// <summary>Whether it stands in the queue of those that have something to send and credit for it.</summary>
    public bool IsInTurn { get; set; }

    /// <summary>Who sends the body; null before that, and where there is none.</summary>
    public Http2RequestBody? Upload { get; set; }

    /// <summary>Of the write that waits.</summary>
    public ValueTask Written => new(this, _writing.Version);

    /// <summary>Told by the connection that takes it.</summary>
    public void Begin(Http2Connection connection, int id) => (_connection, Id) = (connection, id);

    /// <summary>Takes the request back when it is cancelled.</summary>
    public void CancelWith(CancellationToken cancellation)
    {
        _cancellation = cancellation;
        _registration = cancellation.UnsafeRegister(static (s, token) => ((Http2Stream)s!).Cancel(token), this);
    }

    public void Cancel(CancellationToken cancellation) =>
        _connection.Close(this, Http2ErrorCode.Cancel, new OperationCanceledException("The request was canceled.", cancellation));

    /// <summary>Waits for <see cref="ResponseHead"/>, or for one in <see cref="Interim"/>.</summary>
    public ValueTask<int> HeadAsync() => _connection.TryReadHead(this) ? new ValueTask<int>(0) : new ValueTask<int>(this, _reading.Version);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        try
        {
            if (_connection.Read(this, buffer) is { } count)
            {
                return new ValueTask<int>(WithTrailers(count));
            }
        }
        catch (Exception e) when (ReferenceEquals(e, Failure))
        {
            return ValueTask.FromException<int>(e);
        }

        var read = new ValueTask<int>(this, _reading.Version);
        return cancellationToken.CanBeCanceled && cancellationToken != _cancellation ? CancelableAsync(read, cancellationToken) : read;
    }

    int IValueTaskSource<int>.GetResult(short token) => WithTrailers(_reading.GetResult(token));

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _reading.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _reading.OnCompleted(continuation, state, token, flags);

    void IValueTaskSource.GetResult(short token) => _writing.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _writing.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _writing.OnCompleted(continuation, state, token, flags);

    public void BeginRead() => _reading.Reset();

    public void BeginWrite() => _writing.Reset();

    /// <param name="what">Happened.</param>
    /// <param name="isAtOnce">Whether who waits goes on here and now.</param>
    public void Notify(StreamEvent what, bool isAtOnce)
    {
        switch (what)
        {
            case StreamEvent.Read:
                var count = ReadCount;
                (IsReading, IsReadDone, ReadInto, ReadCount) = (false, false, default, 0);
                _reading.RunContinuationsAsynchronously = !isAtOnce;
                End(ref _reading, count, count > 0 || HasPeerEnded ? null : Failure);
                break;
            case StreamEvent.Written:
                _writing.RunContinuationsAsynchronously = !isAtOnce;
                End(ref _writing, true, IsOver ? Http2Connection.RequestBodyRefused(this) : null);
                break;
            case StreamEvent.Stop:
                Upload?.Stop();
                break;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _registration.Unregister();
            _connection.Leave(this);
        }

        base.Dispose(disposing);
    }

    private static void End<T>(ref ManualResetValueTaskSourceCore<T> source, T result, Exception? failure)
    {
        if (failure is null)
        {
            source.SetResult(result);
        }
        else
        {
            source.SetException(failure);
        }
    }

    /// <summary>Whoever has read to the end finds the trailers.</summary>
    private int WithTrailers(int count)
    {
        if (count == 0 && Response is { } response && Trailers is { } trailers)
        {
            Trailers = null;
            foreach (var (name, value) in trailers.Fields)
            {
                response.TrailingHeaders.TryAddWithoutValidation(name, value);
            }
        }

        return count;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> CancelableAsync(ValueTask<int> read, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (s, token) => ((Http2Stream)s!).Cancel(token), this);
        return await read.ConfigureAwait(false);
    }
}
