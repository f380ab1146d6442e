using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>One direction of a <see cref="MemorySocket"/> pair: a bounded byte queue for one reader and one writer at a time.</summary>
/// <remarks>
/// A write copies straight into the buffer of a waiting read, and queues the rest. A write that does not fit waits until reads have made
/// room. Invariant, under the lock: a read waits only while the queue is empty, and a write only while it is full, so never both.
/// Continuations run outside the lock.
/// </remarks>
/// <param name="readsInline">Whether a waiting read may continue on the writer's thread. The reader must then never block.</param>
internal sealed class MemoryPipe(BlockPool pool, bool readsInline) : IValueTaskSource<int>, IValueTaskSource, IThreadPoolWorkItem
{
    public const int Capacity = BlockPool.BulkBlock;

    private readonly Lock _lock = new();
    private readonly ByteRing _queue = new();
    private ManualResetValueTaskSourceCore<int> _read;
    private ManualResetValueTaskSourceCore<bool> _write = new() { RunContinuationsAsynchronously = true };
    private Memory<byte> _readBuffer;
    private ReadOnlyMemory<byte> _unwritten;

    /// <summary>That of an inline reader's first wait. It continues in this, and never sees the writer's async locals.</summary>
    private ExecutionContext? _readerContext;
    private int _delivered;
    private bool _isReadWaiting;
    private bool _isWriteWaiting;
    private bool _hasWriterEnded;
    private bool _isReset;
    private bool _hasReaderClosed;

    /// <summary>
    /// The app may write under a synchronization context or a scheduler of its own, as Blazor and Orleans do. The reader's awaits would
    /// capture it, and the engine would then run as part of that component.
    /// </summary>
    private static bool IsPlainThread => SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;

    public ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        if (cancellation.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<int>(cancellation);
        }

        int count;
        bool isWriteDone;
        lock (_lock)
        {
            if (_hasReaderClosed)
            {
                return ValueTask.FromException<int>(Failure(SocketError.OperationAborted));
            }

            if (_queue.Count == 0)
            {
                return _isReset ? ValueTask.FromException<int>(Failure(SocketError.ConnectionReset)) : WaitToRead(buffer, cancellation);
            }

            count = _queue.Take(buffer.Span);
            isWriteDone = _isWriteWaiting && TryQueueUnwritten();
        }

        if (isWriteDone)
        {
            _write.SetResult(true);
        }

        return new ValueTask<int>(count);
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        if (cancellation.IsCancellationRequested)
        {
            return ValueTask.FromCanceled(cancellation);
        }

        int? delivered = null;
        ValueTask written = default;
        lock (_lock)
        {
            if (_hasWriterEnded || _hasReaderClosed)
            {
                return ValueTask.FromException(Failure(_hasWriterEnded ? SocketError.OperationAborted : SocketError.ConnectionReset));
            }

            if (_isWriteWaiting)
            {
                throw new InvalidOperationException("A write is in progress.");
            }

            if (_isReadWaiting && !bytes.IsEmpty)
            {
                delivered = Math.Min(bytes.Length, _readBuffer.Length);
                if (delivered > 0)
                {
                    bytes.Span[..delivered.Value].CopyTo(_readBuffer.Span);
                }

                TryEndRead();
            }

            _unwritten = bytes[(delivered ?? 0)..];
            if (!TryQueueUnwritten())
            {
                _write.Reset();
                written = new ValueTask(this, _write.Version);
            }
        }

        if (delivered is { } count)
        {
            CompleteRead(count);
        }

        return cancellation.CanBeCanceled && !written.IsCompleted ? CancelableAsync(written, cancellation) : written;
    }

    /// <inheritdoc cref="SocketStream.Peek"/>
    public int Peek(Span<byte> buffer)
    {
        lock (_lock)
        {
            if (_queue.Count > 0)
            {
                return _queue.Peek(buffer);
            }

            if (_isReset || _hasReaderClosed)
            {
                throw Failure(SocketError.ConnectionReset);
            }

            return _hasWriterEnded ? 0 : -1;
        }
    }

    /// <summary>The reader still gets what is queued, and then the end of the stream or an error.</summary>
    public void EndWriting(bool isReset)
    {
        bool endsRead;
        bool endsWrite;
        lock (_lock)
        {
            // A write that is cut short must not pass for a complete stream.
            isReset = _isReset |= !_hasWriterEnded && (isReset || _isWriteWaiting);
            _hasWriterEnded = true;
            endsRead = TryEndRead();
            endsWrite = TryEndWrite();
        }

        if (endsRead)
        {
            CompleteReadLater(isReset ? Failure(SocketError.ConnectionReset) : null);
        }

        if (endsWrite)
        {
            _write.SetException(Failure(SocketError.OperationAborted));
        }
    }

    /// <summary>Discards what is queued, and fails the writer.</summary>
    public void CloseReading()
    {
        bool endsRead;
        bool endsWrite;
        lock (_lock)
        {
            _hasReaderClosed = true;
            _queue.Clear();
            endsRead = TryEndRead();
            endsWrite = TryEndWrite();
        }

        if (endsRead)
        {
            CompleteReadLater(Failure(SocketError.OperationAborted));
        }

        if (endsWrite)
        {
            _write.SetException(Failure(SocketError.ConnectionReset));
        }
    }

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _readerContext ??= readsInline ? ExecutionContext.Capture() : null;
        _read.OnCompleted(continuation, state, token, flags);
    }

    void IValueTaskSource.GetResult(short token) => _write.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _write.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _write.OnCompleted(continuation, state, token, flags);

    /// <summary>Continues the read on this thread.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        _read.RunContinuationsAsynchronously = false;
        _read.SetResult(_delivered);
    }

    private static void ReadInTurn(object? pipe)
    {
        var turn = PoolTurn.Begin(takesAppWork: false);
        try
        {
            ((IThreadPoolWorkItem)pipe!).Execute();
        }
        finally
        {
            turn.End();
        }
    }

    private static IOException Failure(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new IOException($"The in-memory connection is closed: {cause.Message}.", cause);
    }

    /// <summary>Under the lock, with an empty queue.</summary>
    private ValueTask<int> WaitToRead(Memory<byte> buffer, CancellationToken cancellation)
    {
        if (_hasWriterEnded)
        {
            return new ValueTask<int>(0);
        }

        if (_isReadWaiting)
        {
            throw new InvalidOperationException("A read is in progress.");
        }

        _isReadWaiting = true;
        _readBuffer = buffer;
        _read.Reset();
        var read = new ValueTask<int>(this, _read.Version);
        return cancellation.CanBeCanceled ? CancelableAsync(read, cancellation) : read;
    }

    /// <summary>Under the lock. The write waits unless all of it fits.</summary>
    private bool TryQueueUnwritten()
    {
        var count = Math.Min(_unwritten.Length, Capacity - _queue.Count);
        if (count > 0)
        {
            _queue.Append(_unwritten.Span[..count], pool);
        }

        _isWriteWaiting = count < _unwritten.Length;
        _unwritten = _isWriteWaiting ? _unwritten[count..] : default;
        return !_isWriteWaiting;
    }

    /// <summary>Under the lock. Whoever gets true completes the read.</summary>
    private bool TryEndRead()
    {
        var wasWaiting = _isReadWaiting;
        _isReadWaiting = false;
        _readBuffer = default;
        return wasWaiting;
    }

    /// <summary>Under the lock. Whoever gets true completes the write.</summary>
    private bool TryEndWrite()
    {
        var wasWaiting = _isWriteWaiting;
        _isWriteWaiting = false;
        _unwritten = default;
        return wasWaiting;
    }

    private void CompleteRead(int count)
    {
        _delivered = count;
        if (_readerContext is { } context && IsPlainThread)
        {
            ExecutionContext.Run(context, ReadInTurn, this);
        }
        else if (readsInline || !PoolTurn.TryTakeAppWork(this))
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>Never inline, because whoever closes or cancels may hold locks.</summary>
    private void CompleteReadLater(Exception? error)
    {
        _read.RunContinuationsAsynchronously = true;
        if (error is null)
        {
            _read.SetResult(0);
        }
        else
        {
            _read.SetException(error);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> CancelableAsync(ValueTask<int> read, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (pipe, token) => ((MemoryPipe)pipe!).CancelRead(token), this);
        return await read.ConfigureAwait(false);
    }

    /// <summary>A part of the write may have been read, so canceling it resets the stream.</summary>
    private async ValueTask CancelableAsync(ValueTask write, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static pipe => ((MemoryPipe)pipe!).EndWriting(isReset: true), this);
        try
        {
            await write.ConfigureAwait(false);
        }
        catch (IOException e) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(e.Message, e, cancellation);
        }
    }

    private void CancelRead(CancellationToken cancellation)
    {
        bool endsRead;
        lock (_lock)
        {
            endsRead = TryEndRead();
        }

        if (endsRead)
        {
            CompleteReadLater(new OperationCanceledException(cancellation));
        }
    }
}
