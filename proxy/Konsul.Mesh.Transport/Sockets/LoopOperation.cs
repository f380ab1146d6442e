using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// A non-blocking system call that is retried on each readiness event until it completes. It is batched on any event loop, and tried
/// immediately on other threads. The object is reused for one operation at a time.
/// </summary>
/// <remarks>
/// epoll is edge-triggered, so events are counted. A call that would block records the count from before the attempt, and is retried only
/// when the count changes. No event between the call and the wait is lost.
/// </remarks>
[SupportedOSPlatform("linux")]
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

    /// <summary>Whether continuations run on the loop. Otherwise they run on the thread pool, where they may be slow.</summary>
    public bool StaysOnLoop { get; set; }

    int? IGatheredCall.Result
    {
        set => _result = value;
    }

    /// <summary>Identifies the pending operation.</summary>
    protected short Token => _source.Version;

    /// <summary>Whether <see cref="Attempt"/> is worth batching. Otherwise it runs immediately.</summary>
    protected virtual bool IsBatchable => true;

    /// <summary>Handles a readiness event, on the loop that watches the socket.</summary>
    public void Changed()
    {
        var gathers = IsBatchable;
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

    /// <summary>Fails the pending operation and all later ones.</summary>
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

    /// <summary>Drops the reference to the last operation's awaiter, which must have taken its result.</summary>
    public void ForgetAwaiter()
    {
        _source.Reset();
        _waiter = null;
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
            var result = _result is { } made ? HandleResult(made) : Attempt();
            if (!IsOver(result))
            {
                WaitAgain();
                return;
            }

            Forget();
            LoopStallMonitor.AttributeTo(_waiter);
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
    /// <returns>The result or a negative errno; <see cref="Libc.Again"/> if it would block.</returns>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    protected abstract int Attempt();

    /// <summary>Handles the result of the batched call from <see cref="Describe"/>.</summary>
    /// <param name="result">As <see cref="Attempt"/> would get it from the system.</param>
    /// <returns>As <see cref="Attempt"/>.</returns>
    protected virtual int HandleResult(int result) => result;

    protected abstract Exception Failure(SocketError error);

    /// <summary>Only <see cref="Changed"/> continues the operation now, so the socket must be watched.</summary>
    protected virtual void WaitsForReadiness()
    {
    }

    /// <summary>Precedes a call that is made outside of an operation and may lead to <see cref="MarkExhausted"/>.</summary>
    protected void MarkAttempt() => _triedAt = Volatile.Read(ref _changes);

    /// <summary>Called when a result shows that the next call would block.</summary>
    protected void MarkExhausted() => _blockedAt = _triedAt;

    /// <returns>Whether it completed synchronously. Otherwise <see cref="Token"/> identifies the pending operation.</returns>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    protected bool TryFinish(CancellationToken cancellation, out int result)
    {
        if (_isWaiting)
        {
            throw new InvalidOperationException("Another socket operation is in progress.");
        }

        var gatherer = IsBatchable ? EventLoop.Current : null;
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
        MarkAttempt();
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

    /// <returns>False if a readiness event has arrived, so that the call must be retried.</returns>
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

    /// <summary>Waits after a call that would block, unless a readiness event arrived meanwhile.</summary>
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
            // This may be a late callback for an earlier operation.
            if (!_isWaiting || _cancellation != token)
            {
                return;
            }

            _isWaiting = false;
        }

        Fail(new OperationCanceledException(token));
    }

    /// <summary>Never runs the continuation inline, because the caller may hold locks.</summary>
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
