using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Reads a stream for an HTTP parser with one copy and no pump loop. Once the parser has consumed everything, it prefetches at most one
/// block, which detects a disconnect during a request without extra system calls. Continuations run on the receiving thread. An idle
/// connection holds no block if the stream supports zero-byte reads. An <see cref="IRequestInterceptor"/> sees each request first.
/// </summary>
/// <remarks>
/// Invariants, under the lock: at most one receive is in flight; it only appends to the last block, which is not released until it
/// completes; a waiting reader implies a receive in flight; the reader waits while the interceptor has a request.
/// </remarks>
internal sealed partial class PrefetchPipeReader : PipeReader, IValueTaskSource<ReadResult>, IThreadPoolWorkItem
{
    private readonly Stream _stream;
    private readonly bool _waitsWithoutBlock;
    private readonly BlockPool _pool;
    private readonly ReadChain _unread;

    /// <summary>Null unless the stream leaves the memory of a pending read alone until data arrives.</summary>
    private readonly LazyBlock? _lazy;
    private readonly Action<Exception?> _ended;
    private readonly Action _onReceived;
    private readonly Lock _lock = new();
    private ManualResetValueTaskSourceCore<ReadResult> _source;
    private ValueTaskAwaiter<int> _receive;
    private bool _allExamined = true;
    private bool _receiving;
    private ReceiveKind _kind;
    private int _receivedCount;
    private bool _waiting;
    private bool _canceled;
    private bool _finished;
    private bool _completed;
    private Exception? _error;
    private object? _waiter;
    private TaskCompletionSource? _received;

    /// <param name="stream">Not owned.</param>
    /// <param name="waitsWithoutBlock">Whether a zero-byte read waits for data.</param>
    /// <param name="ended">Called once when the peer has gone (null) or the stream broke.</param>
    public PrefetchPipeReader(Stream stream, bool waitsWithoutBlock, BlockPool pool, Action<Exception?> ended)
    {
        _stream = stream;
        _waitsWithoutBlock = waitsWithoutBlock;
        _pool = pool;
        _unread = new ReadChain(pool);
        _lazy = waitsWithoutBlock && stream is LoopStream or MuxStream or TlsStream or MemorySocket ? pool.RentLazily() : null;
        _ended = ended;
        _onReceived = OnReceived;
    }

    /// <summary>Set if the connection may migrate to another event loop between requests.</summary>
    public LoopStream? Movable { get; init; }

    public Stream Stream => _stream;

    /// <summary>Whether a receive may be appending to the last block.</summary>
    private bool IsFilling => _receiving && _kind == ReceiveKind.Append;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        bool start;
        lock (_lock)
        {
            if (TryTakeResult(out var result))
            {
                return new ValueTask<ReadResult>(result);
            }

            if (_waiting)
            {
                throw new InvalidOperationException("A read is in progress.");
            }

            _waiting = true;
            _source.Reset();
            start = BeginReceive();
        }

        if (start)
        {
            Receive();
        }

        var read = new ValueTask<ReadResult>(this, _source.Version);
        return cancellationToken.CanBeCanceled ? CancelableAsync(read, cancellationToken) : read;
    }

    public override bool TryRead(out ReadResult result)
    {
        lock (_lock)
        {
            return TryTakeResult(out result);
        }
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        bool start;
        lock (_lock)
        {
            _unread.ReleaseUntil(consumed, IsFilling);
            _allExamined = _unread.EndsAt(examined);
            start = IsPrefetching && _allExamined && !_finished && !_completed && BeginReceive();
        }

        if (start)
        {
            Receive();
        }
    }

    public override void CancelPendingRead()
    {
        ReadResult result;
        lock (_lock)
        {
            if (!_waiting || _isTaken)
            {
                _canceled = true;
                return;
            }

            _waiting = false;
            result = Canceled();
        }

        _source.SetResult(result);
    }

    /// <summary>On the loop that it has moved to.</summary>
    void IThreadPoolWorkItem.Execute() => EndReceive();

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _waiter = state;
        _source.OnCompleted(continuation, state, token, flags);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> CancelableAsync(ValueTask<ReadResult> read, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (r, token) => ((PrefetchPipeReader)r!).CancelWait(token), this);
        return await read;
    }

    /// <summary>The receive stays pending, and its data goes to the next read.</summary>
    private void CancelWait(CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (!_waiting || _isTaken)
            {
                _canceled |= _isTaken;
                return;
            }

            _waiting = false;
        }

        _source.SetException(new OperationCanceledException(cancellation));
    }

    private bool TryTakeResult(out ReadResult result)
    {
        if (_completed)
        {
            throw new InvalidOperationException("The reader was completed.");
        }

        if (_canceled)
        {
            result = Canceled();
            return true;
        }

        if (!_allExamined || _finished)
        {
            if (_finished && _error is not null && _allExamined)
            {
                throw new IOException(_error.Message, _error);
            }

            result = new ReadResult(_unread.Bytes, isCanceled: false, IsCompleted);
            _isBetweenRequests = false;
            return true;
        }

        result = default;
        return false;
    }

    private void Wake(ReadResult result, Exception? error)
    {
        LoopStallMonitor.AttributeTo(_waiter);
        if (error is not null)
        {
            _source.SetException(error as IOException ?? new IOException(error.Message, error));
        }
        else
        {
            _source.SetResult(result);
        }
    }

    private void ReleaseAll()
    {
        _unread.Release();
        _allExamined = true;
    }
}
