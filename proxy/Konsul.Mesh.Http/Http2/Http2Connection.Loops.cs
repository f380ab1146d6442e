using System.Buffers;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http2;

/// <summary>What goes on by itself: receiving, flushing, and a look at the silence now and then.</summary>
internal sealed partial class Http2Connection
{
    private const int ReadSize = 64 * 1024;

    /// <summary>Reads in a row that found something, after which is flushed all the same.</summary>
    private const int MostReads = 8;
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>A connection that was silent for so long gives its buffer back while it waits.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    /// <summary>How long the other end has for its first word.</summary>
    private static readonly TimeSpan SettingsTimeout = TimeSpan.FromSeconds(20);
    private readonly long _born;
    private int _tellingThread;
    private bool _isFlushing;
    private int _lastFlushFrom;
    private int _notFlushedFrom = 1;
    private long _used;

    void IThreadPoolWorkItem.Execute() => _ = FlushAsync();

    private async Task ReceiveAsync()
    {
        try
        {
            if (await HasEndedAsync().ConfigureAwait(false))
            {
                Lose(LoopbackSocket.WasClosedByPeer(_stream));
            }
        }
        catch (Exception)
        {
            // Whatever it was, nobody must wait for what will not come.
            Lose(isUnseen: false);
        }
    }

    /// <summary>Receives until there is no more.</summary>
    /// <returns>False when there is, but nothing that makes sense.</returns>
    private async Task<bool> HasEndedAsync()
    {
        byte[]? buffer = null;
        var kept = 0;
        var heard = _born;
        try
        {
            for (var reads = 1; ; reads++)
            {
                if (buffer is null)
                {
                    Flush();
                    await _stream.ReadAsync(Memory<byte>.Empty).ConfigureAwait(false);
                    buffer = ArrayPool<byte>.Shared.Rent(ReadSize);
                }

                var reading = _stream.ReadAsync(buffer.AsMemory(kept));
                if (!reading.IsCompleted || reads % MostReads == 0)
                {
                    Flush();
                }

                var count = await reading.ConfigureAwait(false);
                if (count == 0)
                {
                    return true;
                }

                Loop = EventLoop.Current;
                var now = _time.GetTimestamp();
                var wasSilent = _time.GetElapsedTime(heard, now) > Silence;
                heard = now;
                if (!TryTake(buffer.AsSpan(0, kept + count), out var taken))
                {
                    return false;
                }

                kept += count - taken;
                buffer.AsSpan(taken, kept).CopyTo(buffer);
                if (wasSilent && kept == 0)
                {
                    ArrayPool<byte>.Shared.Return(buffer);
                    buffer = null;
                }
            }
        }
        finally
        {
            if (buffer is not null)
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }
    }

    /// <returns>False when the connection cannot go on.</returns>
    private bool TryTake(ReadOnlySpan<byte> bytes, out int taken)
    {
        taken = 0;
        DeferredWork after;
        var isGood = true;
        Volatile.Write(ref _tellingThread, Environment.CurrentManagedThreadId);
        lock (_lock)
        {
            try
            {
                taken = Receive(bytes);
            }
            catch (Http2Exception e)
            {
                isGood = false;
                FailConnection(e);
            }

            after = Settle();
        }

        if (_hasSettings)
        {
            _ready.TrySetResult();
        }

        RunDeferred(after, isAtOnce: true);
        Volatile.Write(ref _tellingThread, 0);
        if (!isGood)
        {
            Flush();
        }

        return isGood;
    }

    /// <summary>Says why, and fails everything.</summary>
    private void FailConnection(Http2Exception e)
    {
        const int DetailLength = 8;
        _isLeaving = true;
        var detail = Put(FrameType.GoAway, 0, 0, DetailLength);
        detail.Clear();
        detail[^1] = (byte)e.Code;
        foreach (var stream in _open.Values.ToList())
        {
            Fail(stream, ResponseErrors.Invalid(e.Message));
        }

        _ready.TrySetException(ResponseErrors.Invalid(e.Message));
    }

    private void Flush()
    {
        DeferredWork after;
        lock (_lock)
        {
            after = new DeferredWork(null, TryBeginFlush());
        }

        RunDeferred(after);
    }

    private void ScheduleFlush()
    {
        if (Loop is { } loop)
        {
            loop.AtTurnEnd(this);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>Under the lock. Those who were just told flush together, when all were.</summary>
    private bool TryBeginFlush()
    {
        if (_isFlushing || _isClosed || (_output.Count == 0 && !IsOver) || Volatile.Read(ref _tellingThread) == Environment.CurrentManagedThreadId)
        {
            return false;
        }

        return _isFlushing = true;
    }

    /// <summary>Whether nothing is left to do.</summary>
    private bool IsOver => _isLeaving && _open.Count == 0;

    private async Task FlushAsync()
    {
        var isUnseen = false;
        try
        {
            while (TryTakeOutput(out var output, out var after))
            {
                var sending = _stream.WriteAsync(output);
                isUnseen = sending.IsFaulted;
                RunDeferred(after, isAtOnce: true);
                await sending.ConfigureAwait(false);
                ArrayPool<byte>.Shared.Return(output.Array!);
            }
        }
        catch (Exception)
        {
            Lose(isUnseen);
        }
    }

    private bool TryTakeOutput(out ArraySegment<byte> output, out DeferredWork after)
    {
        lock (_lock)
        {
            SendInTurn();
            if (!_isClosed && _output.Count > 0)
            {
                output = _output.Take();
                (_lastFlushFrom, _notFlushedFrom) = (_notFlushedFrom, _nextId);
                after = Settle();
                return true;
            }

            _isFlushing = false;
            (output, after) = (default, default);
            if (!IsOver)
            {
                return false;
            }
        }

        Dispose();
        return false;
    }

    /// <summary>The connection is no more.</summary>
    /// <param name="isUnseen">Whether the other end had closed it before the last flush.</param>
    private void Lose(bool isUnseen)
    {
        DeferredWork after;
        lock (_lock)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = _isLeaving = true;
            var unseenFrom = isUnseen ? _lastFlushFrom : _notFlushedFrom;
            foreach (var stream in _open.Values.ToList())
            {
                Fail(stream, stream.Id >= unseenFrom || MayRepeat(stream)
                    ? new UnprocessedException("The upstream closed the connection before receiving the request.")
                    : ResponseErrors.Truncated());
            }

            after = Settle();
        }

        _timer.Dispose();
        _stream.Dispose();
        _ready.TrySetException(new UnprocessedException("The upstream closed the connection before sending SETTINGS."));
        RunDeferred(after);
    }

    /// <summary>One that may be done twice may have met the end of a connection that had grown old (RFC 9110 section 9.2.2).</summary>
    private static bool MayRepeat(Http2Stream stream) => stream is { IsRepeatable: true, Id: > 1, ResponseHead: null };

    /// <summary>No pings: servers on gRPC's C core and in Go end a connection on which a silent stream gets more than a few. TCP finds out who has vanished.</summary>
    private void CheckTimeouts()
    {
        var now = _time.GetTimestamp();
        var age = _time.GetElapsedTime(_born, now);
        DeferredWork after;
        bool isStuck;
        lock (_lock)
        {
            // One that is over, and still here, has last words that nobody takes.
            isStuck = IsOver || (!_hasSettings && age >= SettingsTimeout);
            _used = _open.Count > 0 || !_hasSettings ? now : _used;
            _isLeaving |= _time.GetElapsedTime(_used, now) >= IdleTimeout || (Lifetime > TimeSpan.Zero && age >= Lifetime);
            after = Settle();
        }

        RunDeferred(after);
        if (isStuck)
        {
            Dispose();
        }
    }
}
