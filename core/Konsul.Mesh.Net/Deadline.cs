namespace Konsul.Mesh.Net;

/// <summary>
/// Cancels an operation when its timeout passes or its caller cancels, whichever comes first.
/// <see cref="CancellationTokenSource.CancelAfter(TimeSpan)"/> sets a new timeout.
/// </summary>
#if STANDALONE_PACKAGE
internal
#else
public
#endif
sealed class Deadline : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _caller;
    private volatile bool _callerCanceledFirst;

    public Deadline(TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
        : base(timeout, time)
    {
        _caller = cancellation.UnsafeRegister(static deadline => ((Deadline)deadline!).CancelForCaller(), this);
    }

    /// <summary>Whether the deadline has ended, and the caller's cancellation was not the cause.</summary>
    public bool HasExpired => IsCancellationRequested && !_callerCanceledFirst;

    protected override void Dispose(bool disposing)
    {
        // This waits for a running callback, which would otherwise cancel a disposed source.
        _caller.Dispose();
        base.Dispose(disposing);
    }

    private void CancelForCaller()
    {
        _callerCanceledFirst = !IsCancellationRequested;
        Cancel();
    }
}
