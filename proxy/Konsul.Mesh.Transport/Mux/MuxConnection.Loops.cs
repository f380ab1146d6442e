using System.Buffers;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>The receive loop, event dispatch, flushing and the keepalive timer.</summary>
public sealed partial class MuxConnection
{
    /// <summary>After so many reads in a row with one event each, the link carries one call at a time and has nothing to batch.</summary>
    private const int QuietAfter = 8;

    private int _quietReads;

    private static bool IsConnectionFailure(Exception e) => e is IOException or SocketException or ObjectDisposedException or InvalidOperationException;

    /// <summary>Whether the client has canceled a new stream, and left nothing on it to serve.</summary>
    private static bool IsCanceled(MuxStreamState stream) => stream is { IsOver: true, HasPeerEnded: false, Received.Count: 0 };

    private async Task ReceiveAsync()
    {
        try
        {
            await ReadAsync();
            EndAfterFlush();
        }
        catch (Exception e) when (IsConnectionFailure(e))
        {
            Dispose();
        }
    }

    /// <summary>Reads until the link fails or closes. Holds a buffer only while data is available.</summary>
    private async Task ReadAsync()
    {
        IMemoryOwner<byte>? block = null;
        var count = 0;
        try
        {
            for (var isEnd = false; !isEnd;)
            {
                // TLS returns one record per read. Dispatching several together forwards them to the client in one system call.
                var waiting = _stream.ReadAsync(Memory<byte>.Empty);
                IThreadPoolWorkItem? appWork = null;
                var isBatchOver = !waiting.IsCompletedSuccessfully || count == BlockPool.BulkBlock;
                if (isBatchOver && !TryReceiveInTurn(ref block, ref count, out appWork))
                {
                    return;
                }

                await new WaitThenRun(waiting, appWork);
                block ??= _options.Limits.Buffers.Pool.Rent(BlockPool.BulkBlock);
                var read = await _stream.ReadAsync(block.Memory[count..]);
                (count, isEnd) = (count + read, read == 0);
            }
        }
        catch (Exception e) when (IsConnectionFailure(e) && block is not null)
        {
            // Data received before the error is still processed.
        }

        if (TryReceive(ref block, ref count))
        {
            throw new MuxException(MuxCode.Lost);
        }
    }

    /// <summary>Without an event loop, the thread that receives also flushes, and may go on to serve one call of the app.</summary>
    private bool TryReceiveInTurn(ref IMemoryOwner<byte>? block, ref int count, out IThreadPoolWorkItem? appWork)
    {
        var turn = EventLoop.Current is null ? PoolTurn.Begin(takesAppWork: true) : null;
        var isOpen = false;
        try
        {
            isOpen = TryReceive(ref block, ref count);
        }
        finally
        {
            appWork = turn?.End();
            if (appWork is not null && !isOpen)
            {
                ThreadPool.UnsafeQueueUserWorkItem(appWork, preferLocal: false);
            }
        }

        return isOpen;
    }

    /// <summary>Processes any received data, returns its block and flushes the resulting output.</summary>
    /// <returns>False when the link has failed or closed.</returns>
    private bool TryReceive(ref IMemoryOwner<byte>? block, ref int count)
    {
        if (block is not null)
        {
            Loop = EventLoop.Current ?? Loop;
            RecordHeard();
            lock (_lock)
            {
                _state.Now = _time.GetElapsedTime(0, _heard);
                _state.Receive(block.Memory.Span[..count], _received);
            }

            block.Dispose();
            (block, count) = (null, 0);
            _quietReads = _received.Count > 1 ? 0 : Math.Min(_quietReads + 1, QuietAfter);
        }

        Volatile.Write(ref _dispatchingThread, Environment.CurrentManagedThreadId);
        Dispatch(_received);
        Volatile.Write(ref _dispatchingThread, 0);
        Flush();
        return _state.Failure is null;
    }

    /// <summary>Called outside the lock, because continuations run inline.</summary>
    private void Dispatch(List<MuxEvent> events)
    {
        foreach (var item in events)
        {
            switch (item.Type)
            {
                case MuxEventType.Opened when IsCanceled(item.Stream!):
                    break;
                case MuxEventType.Opened:
                    var stream = new MuxStream(this, item.Stream!);
                    if (item.Count == Kind)
                    {
                        Accept(stream);
                    }
                    else if (item.Count == MuxStream.Renewal && AcceptRenewal is { } accept)
                    {
                        accept(stream);
                    }
                    else
                    {
                        stream.Refuse();
                    }

                    break;
                case MuxEventType.Read:
                    ((MuxStream)item.Stream!.Owner!).EndRead(item.Count, item.Fault);
                    break;
                case MuxEventType.Written:
                    ((MuxStream)item.Stream!.Owner!).EndWrite(item.Fault);
                    break;
                case MuxEventType.Leaving:
                    Leaving?.Invoke();
                    EndIfUnused();
                    break;
            }
        }

        events.Clear();
    }

    /// <summary>New streams start in the loop's background, so that a burst of them does not hold up the link's open streams.</summary>
    private void Accept(MuxStream stream)
    {
        if (EventLoop.Current?.Background is { } background && !background.TryStart(BackgroundQueue.ConnectionCost))
        {
            background.Add(AcceptLate, stream, BackgroundQueue.ConnectionCost);
        }
        else
        {
            _accept!(stream);
        }
    }

    private void AcceptLate(object? opened)
    {
        var stream = (MuxStream)opened!;
        if (_isClosed || IsCanceled(stream.State))
        {
            stream.Dispose();
        }
        else
        {
            _accept!(stream);
        }
    }

    private void Flush()
    {
        bool mayFlush;
        lock (_lock)
        {
            mayFlush = TryBeginFlush();
        }

        if (mayFlush)
        {
            ScheduleFlush();
        }
    }

    private void ScheduleFlush()
    {
        if (Loop is { } loop)
        {
            loop.AtTurnEnd(this);
        }
        else if (_quietReads == QuietAfter)
        {
            PoolTurn.Flush(this);
        }
        else
        {
            // While the flush waits for a thread, other calls add their bytes to it.
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>Called under the lock. Writes made during event dispatch share one flush after it.</summary>
    private bool TryBeginFlush()
    {
        if (_isFlushing || _isClosed || !_state.HasOutput || Volatile.Read(ref _dispatchingThread) == Environment.CurrentManagedThreadId)
        {
            return false;
        }

        return _isFlushing = true;
    }

    void IThreadPoolWorkItem.Execute() => _ = FlushAsync();

    private async Detached FlushAsync()
    {
        try
        {
            while (TryTakeOutput(out var output))
            {
                var sending = _stream.WriteAsync(output);
                Dispatch(_sent);
                await sending;
                ArrayPool<byte>.Shared.Return(output.Array!);
            }
        }
        catch (Exception e) when (IsConnectionFailure(e))
        {
            Dispatch(_sent);
            Dispose();
        }
    }

    private bool TryTakeOutput(out ArraySegment<byte> output)
    {
        lock (_lock)
        {
            if (!_isClosed && _state.TryTakeOutput(_sent, out output))
            {
                _keepalive.RecordFlush();
                return true;
            }

            _isFlushing = false;
            output = default;
            if (!_isEnding)
            {
                return false;
            }
        }

        Dispose();
        return false;
    }

    /// <summary>Only the client closes a link gracefully, because no new stream can be in flight towards it.</summary>
    private void EndIfUnused()
    {
        if (_state is { IsCaller: true, IsLeaving: true, OpenStreams: 0 })
        {
            EndAfterFlush();
        }
    }

    private void EndAfterFlush()
    {
        bool mayFlush;
        lock (_lock)
        {
            _isEnding = true;
            mayFlush = !_isFlushing;
            _isFlushing = true;
        }

        if (mayFlush)
        {
            ScheduleFlush();
        }
    }

    /// <summary>Outside of tests the two clocks are one, and it is read once.</summary>
    private void RecordHeard()
    {
        var now = _time.GetTimestamp();
        var transportTime = _options.TransportTime;
        Volatile.Write(ref _heard, now);
        _keepalive.RecordHeard(ReferenceEquals(transportTime, _time) ? now : transportTime.GetTimestamp());
    }

    private void CheckTimeouts()
    {
        if (_isEnding)
        {
            // The peer is not reading the final frames.
            Dispose();
            return;
        }

        var time = _options.TransportTime;
        var now = time.GetTimestamp();
        if (_state.OpenStreams == 0)
        {
            if (_state.IsCaller && time.GetElapsedTime(_used, now) >= _options.IdleTimeout)
            {
                Leave();
            }

            return;
        }

        _used = now;
        lock (_lock)
        {
            _state.ReleaseIdleCredit();
        }

        CheckPeer();
    }

    private void CheckPeer()
    {
        Keepalive.Verdict verdict;
        lock (_lock)
        {
            var peerMayPause = _state.IsCaller ? ServerMayPause : _state.PeerMayPause;
            verdict = _keepalive.Check(_isFlushing, peerMayPause);
            if (verdict == Keepalive.Verdict.Ping && !_isClosed)
            {
                _state.Ping();
            }
        }

        if (verdict == Keepalive.Verdict.Close)
        {
            Dispose();
        }
        else
        {
            Flush();
        }
    }
}
