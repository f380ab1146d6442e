using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// A system call that is repeated, each time when it may be worth it, until it need not wait. Upon an event loop, whichever it is, it is made together with those of others;
/// on other threads it is tried at once. One at a time; the object is used again for the next.
/// </summary>
/// <remarks>
/// The kernel tells each change once. So changes are counted, and a call that would have to wait notes the count from before it: while that stays the same it is
/// not tried again, and no change between the call and the waiting is lost.
/// </remarks>
internal abstract class LoopOperation : IValueTaskSource<int>, IValueTaskSource, IGatheredCall
{
    private readonly Lock _lock = new();
    private ManualResetValueTaskSourceCore<int> _source;
    private CancellationTokenRegistration _registration;
    private CancellationToken _cancellation;
    private object? _waiter;
    private int _changes;
    private int _triedAt;
    private int _blockedAt = -1;
    private int? _result;

    /// <summary>The negative errno that the operation ended with. It becomes an exception only if the result is asked for.</summary>
    private int _error;
    private bool _isWaiting;
    private bool _isGathered;
    private volatile bool _isClosed;

    /// <summary>Whether who waits goes on upon the loop. Else on the thread pool, where it may take its time.</summary>
    public bool StaysOnLoop { get; set; }

    int? IGatheredCall.Result
    {
        set => _result = value;
    }

    /// <summary>Of the operation under way.</summary>
    protected short Token => _source.Version;

    /// <summary>Whether <see cref="Attempt"/> is worth waiting for the calls of others. Else it is made at once.</summary>
    protected virtual bool IsCall => true;

    /// <summary>On the loop that watches the socket: a call may be worth it.</summary>
    public void Changed()
    {
        var gathers = IsCall;
        lock (_lock)
        {
            _changes++;
            if (!_isWaiting || _isGathered)
            {
                return;
            }

            _isGathered = gathers;
            if (!gathers)
            {
                Begin();
            }
        }

        if (gathers)
        {
            EventLoop.Current!.Gather(this);
        }
        else
        {
            Execute();
        }
    }

    /// <summary>Whoever waits is told that it is over, and whoever asks from now on.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            if (!_isWaiting)
            {
                return;
            }

            _isWaiting = false;
        }

        Fail(null);
    }

    public virtual SocketCall? Describe() => null;

    public bool TryBegin()
    {
        lock (_lock)
        {
            if (!_isWaiting)
            {
                return false;
            }

            Begin();
            return true;
        }
    }

    /// <summary>On the loop.</summary>
    public void Execute()
    {
        try
        {
            var result = _result is { } made ? Made(made) : Attempt();
            if (!IsOver(result))
            {
                WaitAgain();
                return;
            }

            Forget();
            LoopStallMonitor.GoOnWith(_waiter);
            _source.RunContinuationsAsynchronously = !StaysOnLoop;
            _error = Math.Min(result, 0);
            _source.SetResult(result);
        }
        catch (ObjectDisposedException)
        {
            Fail(null);
        }
    }

    int IValueTaskSource<int>.GetResult(short token) => GetResult(token);

    void IValueTaskSource.GetResult(short token) => GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => GetStatus(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        OnCompleted(continuation, state, token, flags);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        OnCompleted(continuation, state, token, flags);

    /// <summary>Makes the call.</summary>
    /// <returns>Its result; below 0 an error (errno, negative), <see cref="Libc.Again"/> when it would have to wait.</returns>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    protected abstract int Attempt();

    /// <summary>The call was made together with others, as <see cref="Describe"/> said.</summary>
    /// <param name="result">As <see cref="Attempt"/> would get it from the system.</param>
    /// <returns>As <see cref="Attempt"/>.</returns>
    protected virtual int Made(int result) => result;

    protected abstract Exception Failure(SocketError error);

    /// <summary>Only <see cref="Changed"/> continues the operation now, so the socket must be watched.</summary>
    protected virtual void WaitsForReadiness()
    {
    }

    /// <summary>Precedes a call that is made outside of an operation and may lead to <see cref="IsExhausted"/>.</summary>
    protected void Tries() => _triedAt = Volatile.Read(ref _changes);

    /// <summary>Told where a result shows that another call would have to wait.</summary>
    protected void IsExhausted() => _blockedAt = _triedAt;

    /// <returns>Whether the result is there; else <see cref="Token"/> stands for it.</returns>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    protected bool TryFinish(CancellationToken cancellation, out int result)
    {
        if (_isWaiting)
        {
            throw new InvalidOperationException("Another socket operation is in progress.");
        }

        var gatherer = IsCall ? EventLoop.Current : null;
        do
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (gatherer is null && Try(out result))
            {
                return true;
            }
        }
        while (!TryWait(gatherer, cancellation));

        result = 0;
        return false;
    }

    protected Exception FailureOf(int result) => Failure(SocketErrors.Of(-result));

    private bool Try(out int result)
    {
        result = 0;
        Tries();
        return _triedAt != _blockedAt && IsOver(result = Attempt());
    }

    private bool IsOver(int result)
    {
        if (result != -Libc.Again)
        {
            return true;
        }

        _blockedAt = _triedAt;
        return false;
    }

    /// <summary>Under the lock.</summary>
    private void Begin() => (_isWaiting, _isGathered, _result, _triedAt) = (false, false, null, _changes);

    /// <returns>False when something has changed, so that it is to be tried again.</returns>
    private bool TryWait(EventLoop? gatherer, CancellationToken cancellation)
    {
        _source.Reset();
        (_cancellation, _error) = (cancellation, 0);
        _registration = cancellation.UnsafeRegister(static (o, token) => ((LoopOperation)o!).Cancel(token), this);
        bool isWorthIt;
        bool waits;
        lock (_lock)
        {
            isWorthIt = _changes != _blockedAt;
            waits = !_isClosed && (gatherer is not null || !isWorthIt);
            (_isWaiting, _isGathered) = (waits, waits && isWorthIt);
        }

        if (!waits)
        {
            Forget();
            return false;
        }

        if (isWorthIt)
        {
            gatherer!.Gather(this);
        }
        else
        {
            WaitsForReadiness();
        }

        // It may be over already.
        if (cancellation.IsCancellationRequested)
        {
            Cancel(cancellation);
        }

        return true;
    }

    /// <summary>The call would have to wait, unless the loop that watches has told of a change meanwhile.</summary>
    private void WaitAgain()
    {
        bool waits;
        bool isWorthIt;
        lock (_lock)
        {
            waits = !_isClosed && !_cancellation.IsCancellationRequested;
            isWorthIt = _changes != _blockedAt;
            (_isWaiting, _isGathered) = (waits, waits && isWorthIt);
        }

        if (!waits)
        {
            Fail(_isClosed ? null : new OperationCanceledException(_cancellation));
        }
        else if (isWorthIt)
        {
            EventLoop.Current!.Gather(this);
        }
        else
        {
            WaitsForReadiness();
        }
    }

    private void Cancel(CancellationToken token)
    {
        lock (_lock)
        {
            // It may be a late call for an operation before this one.
            if (!_isWaiting || _cancellation != token)
            {
                return;
            }

            _isWaiting = false;
        }

        Fail(new OperationCanceledException(token));
    }

    /// <summary>Never goes on within the call, whose maker may hold locks.</summary>
    /// <param name="canceled">Null when the socket was closed.</param>
    private void Fail(OperationCanceledException? canceled)
    {
        Forget();
        var loop = StaysOnLoop ? EventLoop.Current : null;
        _source.RunContinuationsAsynchronously = loop is null;
        if (loop is null)
        {
            SetFailure(canceled);
        }
        else
        {
            loop.Schedule(SetFailure, canceled);
        }
    }

    private void SetFailure(object? canceled)
    {
        if (canceled is Exception e)
        {
            _source.SetException(e);
        }
        else
        {
            _source.SetResult(_error = -Libc.Canceled);
        }
    }

    private int GetResult(short token) => _source.GetResult(token) is var result && result >= 0 ? result : throw FailureOf(result);

    private ValueTaskSourceStatus GetStatus(short token) =>
        _source.GetStatus(token) is var status && status == ValueTaskSourceStatus.Succeeded && _error < 0
            ? ValueTaskSourceStatus.Faulted
            : status;

    private void Forget()
    {
        _registration.Unregister();
        (_registration, _cancellation) = (default, default);
    }

    private void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _waiter = state ?? continuation;
        _source.OnCompleted(continuation, state, token, flags);
    }
}
