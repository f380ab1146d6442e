namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>The request timeout and the per-try timeout of one request.</summary>
internal sealed class RequestTimeouts : IDisposable
{
    private readonly TimeProvider _time;
    private readonly TimeSpan _perTry;
    private readonly CancellationTokenSource _request;
    private CancellationTokenSource _attempt = new();
    private CancellationTokenRegistration _link;

    private RequestTimeouts(TimeSpan request, TimeSpan perTry, TimeProvider time)
    {
        _time = time;
        _perTry = perTry;
        _request = request > TimeSpan.Zero ? new CancellationTokenSource(request, time) : new CancellationTokenSource();
    }

    public bool IsRequestTimedOut => _request.IsCancellationRequested;

    /// <summary>Also true when the request timeout has expired.</summary>
    public bool IsAttemptTimedOut => _attempt.IsCancellationRequested;

    /// <summary>The token last returned by <see cref="Begin"/>.</summary>
    public CancellationToken Attempt => _attempt.Token;

    /// <returns>Null when both timeouts are zero, as for most requests.</returns>
    public static RequestTimeouts? Of(TimeSpan request, TimeSpan perTry, TimeProvider time) =>
        request > TimeSpan.Zero || perTry > TimeSpan.Zero ? new RequestTimeouts(request, perTry, time) : null;

    /// <summary>Starts an attempt's per-try timeout.</summary>
    /// <returns>Canceled when the attempt times out.</returns>
    public CancellationToken Begin()
    {
        EndAttempt();
        _attempt = _perTry > TimeSpan.Zero ? new CancellationTokenSource(_perTry, _time) : new CancellationTokenSource();
        _link = _request.Token.UnsafeRegister(static a => ((CancellationTokenSource)a!).Cancel(), _attempt);
        return _attempt.Token;
    }

    /// <summary>Stops the per-try timeout. Only the request timeout applies from here on.</summary>
    public void ResponseStarted() => _attempt.CancelAfter(Timeout.InfiniteTimeSpan);

    public void Dispose()
    {
        EndAttempt();
        _request.Dispose();
    }

    /// <summary>The request timeout may be about to cancel the attempt's source, which must then not be disposed.</summary>
    private void EndAttempt()
    {
        if (_link.Unregister() || !IsRequestTimedOut)
        {
            _attempt.Dispose();
        }
    }
}
