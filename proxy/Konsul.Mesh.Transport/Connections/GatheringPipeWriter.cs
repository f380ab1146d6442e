using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Coalesces the output of a multiplexed connection. A flush only queues data, which is written at the end of the loop's turn, or by a
/// thread pool work item without a loop. Many small responses thus share one TLS record and system call. Writers wait above 64 KiB.
/// </summary>
internal sealed class GatheringPipeWriter(Stream stream, EventLoop? loop, BlockPool pool)
    : PipeWriter, IValueTaskSource<FlushResult>, IThreadPoolWorkItem
{
    private const int PauseAt = 64 * 1024;
    private const int ResumeAt = PauseAt / 2;
    private readonly Lock _lock = new();
    private readonly Queue<ReadOnlyMemory<byte>> _interjected = new();
    private readonly TaskCompletionSource _written = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ManualResetValueTaskSourceCore<FlushResult> _flush;
    private WriteSegment? _head;
    private WriteSegment? _tail;

    /// <summary>Cumulative byte counts: written, flushed, committed to the current send, and sent.</summary>
    private long _filled;
    private long _flushed;
    private long _batch;
    private long _sent;
    private bool _isLent;
    private bool _isWriting;
    private bool _isHeldBack;
    private bool _isCanceled;
    private bool _isCompleted;
    private bool _isBroken;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _filled - _flushed;

    /// <summary>Completes when everything was written after the writer was completed, or when the stream broke.</summary>
    public Task Written => _written.Task;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        lock (_lock)
        {
            if (_tail is null || _tail.Free.Length < Math.Max(sizeHint, 1))
            {
                var next = new WriteSegment(pool.Rent(Math.Max(sizeHint, BlockPool.LargeBlock)));
                if (_tail is null)
                {
                    _head = next;
                }
                else
                {
                    _tail.Next = next;
                }

                _tail = next;
            }

            _isLent = true;
            return _tail.Free;
        }
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        lock (_lock)
        {
            _isLent = false;
            _filled += bytes;
            if (_tail is not null)
            {
                _tail.End += bytes;
            }
        }
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        bool begins;
        var isCanceled = false;
        var isHeldBack = false;
        lock (_lock)
        {
            _flushed = _filled;
            if (_isBroken)
            {
                Release();
                return new ValueTask<FlushResult>(new FlushResult(isCanceled: false, isCompleted: true));
            }

            begins = Begins();
            if (_isCanceled)
            {
                (_isCanceled, isCanceled) = (false, true);
            }
            else if (_flushed - _sent > PauseAt)
            {
                _isHeldBack = isHeldBack = true;
                _flush.Reset();
            }
        }

        if (begins)
        {
            Schedule();
        }

        if (!isHeldBack)
        {
            return new ValueTask<FlushResult>(new FlushResult(isCanceled, isCompleted: false));
        }

        var flush = new ValueTask<FlushResult>(this, _flush.Version);
        return cancellationToken.CanBeCanceled ? CancelableAsync(flush, cancellationToken) : flush;
    }

    public override void CancelPendingFlush()
    {
        lock (_lock)
        {
            if (!_isHeldBack)
            {
                _isCanceled = true;
                return;
            }

            _isHeldBack = false;
        }

        _flush.SetResult(new FlushResult(isCanceled: true, isCompleted: false));
    }

    public override void Complete(Exception? exception = null)
    {
        bool begins;
        lock (_lock)
        {
            _flushed = _filled;
            _isCompleted = true;
            begins = !_isBroken && !_isWriting;
            _isWriting |= begins;
        }

        if (begins)
        {
            Schedule();
        }
    }

    /// <summary>
    /// Sends a whole frame ahead of later flushes. The writer flushes only whole frames, so it lands on a frame boundary.
    /// </summary>
    public void Interject(ReadOnlyMemory<byte> frame)
    {
        bool begins;
        lock (_lock)
        {
            _interjected.Enqueue(frame);
            begins = Begins();
        }

        if (begins)
        {
            Schedule();
        }
    }

    void IThreadPoolWorkItem.Execute() => _ = WriteAsync();

    FlushResult IValueTaskSource<FlushResult>.GetResult(short token) => _flush.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<FlushResult>.GetStatus(short token) => _flush.GetStatus(token);

    void IValueTaskSource<FlushResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _flush.OnCompleted(continuation, state, token, flags);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<FlushResult> CancelableAsync(ValueTask<FlushResult> flush, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (w, token) => ((GatheringPipeWriter)w!).CancelWait(token), this);
        return await flush;
    }

    private void CancelWait(CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (!_isHeldBack)
            {
                return;
            }

            _isHeldBack = false;
        }

        _flush.SetException(new OperationCanceledException(cancellation));
    }

    private bool Begins()
    {
        var begins = !_isWriting && !_isBroken && (_flushed > _sent || _interjected.Count > 0);
        _isWriting |= begins;
        return begins;
    }

    private void Schedule()
    {
        if (loop is not null)
        {
            loop.AtTurnEnd(this);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private async Task WriteAsync()
    {
        try
        {
            while (TryTake(out var bytes, out var isInterjected))
            {
                await stream.WriteAsync(bytes);
                if (!isInterjected)
                {
                    Sent(bytes.Length);
                }
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or InvalidOperationException)
        {
            Break();
        }
    }

    /// <returns>False when there is nothing to write now.</returns>
    private bool TryTake(out ReadOnlyMemory<byte> bytes, out bool isInterjected)
    {
        lock (_lock)
        {
            isInterjected = false;
            if (_sent == _batch)
            {
                // Between two flushes, so between two frames.
                if (_interjected.TryDequeue(out bytes))
                {
                    isInterjected = true;
                    return true;
                }

                _batch = _flushed;
            }

            while (_head is { Unsent.IsEmpty: true, Next: not null })
            {
                _head.Release();
                _head = _head.Next;
            }

            if (_sent < _batch)
            {
                bytes = _head!.Unsent[..(int)Math.Min(_head.Unsent.Length, _batch - _sent)];
                return true;
            }

            if (_filled == _sent && !_isLent)
            {
                Release();
            }

            bytes = default;
            _isWriting = false;
            if (_isCompleted)
            {
                _written.TrySetResult();
            }

            return false;
        }
    }

    private void Sent(int count)
    {
        lock (_lock)
        {
            _sent += count;
            _head!.Start += count;
            if (!_isHeldBack || _flushed - _sent > ResumeAt)
            {
                return;
            }

            _isHeldBack = false;
        }

        _flush.SetResult(default);
    }

    private void Break()
    {
        bool wakes;
        lock (_lock)
        {
            _isBroken = true;
            wakes = _isHeldBack;
            _isHeldBack = false;
            if (!_isLent)
            {
                Release();
            }
        }

        _written.TrySetResult();
        if (wakes)
        {
            _flush.SetResult(new FlushResult(isCanceled: false, isCompleted: true));
        }
    }

    private void Release()
    {
        for (var segment = _head; segment is not null; segment = segment.Next)
        {
            segment.Release();
        }

        _head = _tail = null;
        _sent = _batch = _flushed = _filled;
    }
}
