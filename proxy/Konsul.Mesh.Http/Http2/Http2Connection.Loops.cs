using System.Buffers;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Http2;

/// <summary>The receive loop, the flush loop, and closing.</summary>
public abstract partial class Http2Connection
{
    private const int ReadSize = 64 * 1024;

    /// <summary>Where the connection receives; null without event loops.</summary>
    private EventLoop? _loop;

    /// <summary>Interrupts a read, so that an idle connection gives up its buffer.</summary>
    private volatile CancellationTokenSource _readInterruption = new();
    private bool _isFlushing;

    /// <summary>Whether the last frame is queued. Input is discarded from then on.</summary>
    private bool _isFinished;
    private bool _isClosed;

    // The highest stream ID before and after the last flush.
    private int _flushedBefore;
    private int _flushedThrough;

    /// <summary>Whether it leads to the app in this process, so that a flush makes no system call and need not wait for others.</summary>
    private bool IsInMemory => _stream is MemorySocket or ISocketWrapper { Socket: MemorySocket };

    /// <summary>Whether it holds a receive buffer only while it processes what has arrived.</summary>
    private bool SavesMemory => IsPublic || _buffers.SavesMemory;

    /// <summary>The connection error that this end has reported.</summary>
    private protected Http2Exception? Error { get; private set; }

    void IThreadPoolWorkItem.Execute() => _ = FlushAsync();

    /// <summary>Sends the preface and starts to receive. Called once.</summary>
    private protected void Start()
    {
        DeferredWork after;
        lock (Sync)
        {
            _loop ??= EventLoop.Current;
            CheckSoon();
            after = Settle();
        }

        RunDeferred(after);
        _ = ReceiveAsync();
    }

    /// <summary>Outside the lock, after the frames of a read and before their events.</summary>
    private protected virtual void OnReceived()
    {
    }

    /// <summary>Under the lock: queues the final GOAWAY, if this end sends one.</summary>
    private protected abstract void OnFinished(Http2ErrorCode code);

    /// <summary>Outside the lock, once.</summary>
    /// <param name="fault">The callback's exception, if one caused the close.</param>
    private protected abstract void OnClosed(Exception? fault);

    /// <summary>The error for a stream whose connection is lost.</summary>
    /// <param name="stream">An open one.</param>
    /// <param name="isUnsent">Whether it is certain that the peer has read nothing of it.</param>
    private protected abstract IOException Lost(Http2Stream stream, bool isUnsent);

    private async Task ReceiveAsync()
    {
        var unprocessed = false;
        try
        {
            await ReceiveToEndAsync();
            unprocessed = LoopbackSocket.WasClosedByPeer(_stream);
        }
        catch (Exception)
        {
            // The streams get their own errors from Close.
        }

        Close(unprocessed);
    }

    /// <summary>
    /// A busy connection waits with its buffer, which saves a system call per read. One that is idle or saves memory waits with a
    /// zero-byte read.
    /// </summary>
    private async Task ReceiveToEndAsync()
    {
        IMemoryOwner<byte>? buffer = null;
        var kept = 0;
        while (true)
        {
            if (buffer is null)
            {
                await new LoopSwitch(_loop);
                _ = await _stream.ReadAsync(Memory<byte>.Empty);
                buffer = SavesMemory ? _buffers.Pool.Rent(2 * FrameHeader.MaxLength) : MemoryPool<byte>.Shared.Rent(ReadSize);
            }

            var (memory, interruption) = (buffer.Memory, _readInterruption);
            var isBusy = false;
            try
            {
                var count = await _stream.ReadAsync(memory[kept..], IsPublic ? default : interruption.Token);
                if (count == 0)
                {
                    buffer.Dispose();
                    return;
                }

                var taken = Process(memory.Span[..(kept + count)], out isBusy);
                kept += count - taken;
                memory.Slice(taken, kept).CopyTo(memory);
            }
            catch (OperationCanceledException) when (interruption.IsCancellationRequested)
            {
                _readInterruption = new CancellationTokenSource();
            }

            if (kept == 0 && (!isBusy || memory.Length < ReadSize || SavesMemory))
            {
                buffer.Dispose();
                buffer = null;
            }
        }
    }

    /// <returns>The number of bytes consumed.</returns>
    private int Process(ReadOnlySpan<byte> bytes, out bool isBusy)
    {
        _loop = EventLoop.Current;
        var now = Time.GetTimestamp();
        var taken = bytes.Length;
        DeferredWork after;
        lock (Sync)
        {
            isBusy = MarkHeard(now);
            try
            {
                taken = _isFinished ? taken : Receive(bytes);
            }
            catch (Http2Exception e)
            {
                FailConnection(e);
            }

            after = Settle();
        }

        OnReceived();
        RunDeferred(after, isInline: true);
        return taken;
    }

    /// <summary>Handles a connection error (RFC 9113 section 5.4.1).</summary>
    private void FailConnection(Http2Exception e)
    {
        (Error, IsLeaving, _block) = (e, true, null);
        Finish(e.Code);
        foreach (var stream in Streams.Values.ToList())
        {
            Fail(stream, Invalid(e.Message));
        }
    }

    private void Finish(Http2ErrorCode code)
    {
        _isFinished = true;
        OnFinished(code);
        _finishedAt = Time.GetTimestamp();
        CheckSoon();
    }

    private void ScheduleFlush()
    {
        if (_loop is { } loop)
        {
            loop.AtTurnEnd(this);
        }
        else if (IsInMemory)
        {
            PoolTurn.Flush(this);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private async Detached FlushAsync()
    {
        var unprocessed = false;
        try
        {
            bool isFinished;
            while (TryTakeOutput(out var output, out var after, out isFinished))
            {
                ValueTask sending;
                try
                {
                    sending = _stream.WriteAsync(output);
                    unprocessed = sending.IsFaulted;
                }
                finally
                {
                    RunDeferred(after, isInline: true);
                }

                await sending;
                ArrayPool<byte>.Shared.Return(output.Array!);
            }

            if (isFinished)
            {
                // No write is pending, so the stream may still send close_notify.
                await (IsPublic ? _stream.DisposeAsync() : default);
                Close(unprocessed: false);
            }
        }
        catch (Exception)
        {
            Close(unprocessed);
        }
    }

    private bool TryTakeOutput(out ArraySegment<byte> output, out DeferredWork after, out bool isFinished)
    {
        lock (Sync)
        {
            SendQueued();
            after = Settle();
            isFinished = _isFinished;
            if (_isClosed || _output.Count == 0)
            {
                // Nothing is flushed after the last frame.
                (output, _isFlushing) = (default, isFinished);
                return false;
            }

            (output, _unsentReplies, _flushedBefore, _flushedThrough) = (_output.Take(), 0, _flushedThrough, LastId);
            return true;
        }
    }

    /// <param name="unprocessed">Whether the peer had closed the connection before the last flush.</param>
    /// <param name="fault">The callback's exception, if one caused the close.</param>
    private protected void Close(bool unprocessed, Exception? fault = null)
    {
        DeferredWork after;
        lock (Sync)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = _isFinished = IsLeaving = true;
            foreach (var stream in Streams.Values.ToList())
            {
                Fail(stream, Lost(stream, stream.Id > (unprocessed ? _flushedBefore : _flushedThrough)));
            }

            after = Settle();
        }

        _timer?.Dispose();
        _stream.Dispose();
        RunDeferred(after);
        OnClosed(fault);
    }
}
