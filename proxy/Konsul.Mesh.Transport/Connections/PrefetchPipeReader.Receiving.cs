using System.IO.Pipelines;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>Receives from the stream, and passes the bytes to whoever waits for them.</summary>
internal sealed partial class PrefetchPipeReader
{
    private enum ReceiveKind : byte
    {
        /// <summary>Into the last block.</summary>
        Append,

        /// <summary>Only waits, so that the block can be sized once data is available.</summary>
        ZeroByte,

        /// <summary>Into a block that is rented when data arrives.</summary>
        Lazy,
    }

    /// <returns>Whether the caller must call <see cref="Receive"/> after it left the lock.</returns>
    /// <param name="isFlowing">Waits with a block, because a stream of a link then copies straight into it.</param>
    private bool BeginReceive(bool isFlowing = false)
    {
        if (_receiving)
        {
            return false;
        }

        _receiving = true;
        _kind = !_waitsWithoutBlock || isFlowing || !(_unread.IsEmpty || _isTaken) ? ReceiveKind.Append
            : _lazy is null || _unread.ExpectsMore ? ReceiveKind.ZeroByte
            : ReceiveKind.Lazy;
        if (_kind == ReceiveKind.Append)
        {
            _unread.MakeRoom();
        }

        return true;
    }

    private void Receive() => Await(StartReceive());

    private void Await(ValueTask<int> receive)
    {
        _receive = receive.GetAwaiter();
        if (_receive.IsCompleted)
        {
            OnReceived();
        }
        else
        {
            _receive.UnsafeOnCompleted(_onReceived);
        }
    }

    private ValueTask<int> StartReceive()
    {
        try
        {
            return _stream.ReadAsync(_kind == ReceiveKind.Lazy ? _lazy!.Memory : _kind == ReceiveKind.Append ? _unread.Free : default);
        }
        catch (Exception e)
        {
            return ValueTask.FromException<int>(e);
        }
    }

    private void OnReceived()
    {
        if (_finished)
        {
            // After the last response the error is irrelevant, and an exception costs as much as a request.
            Received(0, null);
            return;
        }

        try
        {
            _receivedCount = _receive.GetResult();
        }
        catch (Exception e)
        {
            Received(0, e);
            return;
        }

        if (_kind == ReceiveKind.Append || Movable is null || !_isBetweenRequests || _isTaken || !Movable.TryMove(this))
        {
            EndReceive();
        }
    }

    private void EndReceive()
    {
        if (_kind == ReceiveKind.ZeroByte)
        {
            OnReadable();
        }
        else
        {
            Received(_receivedCount, null);
        }
    }

    /// <summary>Called when data or the end of input is available.</summary>
    private void OnReadable()
    {
        lock (_lock)
        {
            _kind = ReceiveKind.Append;
            if (_completed)
            {
                _receiving = false;
                _received?.TrySetResult();
                return;
            }

            _unread.MakeRoom();
        }

        Receive();
    }

    private void Received(int count, Exception? error)
    {
        ReadResult result = default;
        bool wake;
        bool isOffered;
        bool isAwaited;
        lock (_lock)
        {
            _receiving = false;
            if (count > 0 && !_finished)
            {
                HalfClose?.Received();
                if (_kind == ReceiveKind.Lazy)
                {
                    _unread.Adopt(_lazy!.Take(), count);
                }

                _unread.Add(count);
                _allExamined = false;
            }
            else
            {
                _lazy?.Release();
                _finished = true;
                _error = error;
            }

            isAwaited = _more?.TryEnd() is true;
            wake = _waiting && !_isTaken;
            isOffered = wake && count > 0 && _isBetweenRequests && Interceptor is not null;
            if (isOffered)
            {
                _isTaken = true;
            }
            else if (wake)
            {
                _waiting = _isBetweenRequests = false;
            }

            if (_completed)
            {
                ReleaseAll();
                _received?.TrySetResult();
            }
            else if (wake && error is null)
            {
                result = new ReadResult(_unread.Bytes, isCanceled: false, IsCompleted);
            }
        }

        if (count == 0 && (error is not null || HalfClose?.Ended() is not false))
        {
            _ended(error);
        }

        if (isAwaited)
        {
            _more!.Complete(count > 0 ? null : InterceptorWait.Truncated(error));
        }
        else if (isOffered)
        {
            Offer(result.Buffer);
        }
        else if (wake)
        {
            Wake(result, error);
        }
    }
}
