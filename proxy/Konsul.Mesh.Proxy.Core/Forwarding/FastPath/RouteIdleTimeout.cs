using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Networking;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Enforces a route's idle timeout during one attempt, from the dial to the end of the response.</summary>
/// <remarks>
/// A connection checks its requests only as often as the proxy's own timeouts need, and a route's may be much shorter. So the attempt has
/// a timer of its own. Activity does not move that timer: when it fires, it waits again for whatever time is left.
/// </remarks>
internal sealed class RouteIdleTimeout : IDisposable
{
    /// <summary>Never disposed: it has no timer or parent, and the timer may cancel it at any time.</summary>
    private readonly CancellationTokenSource _ended = new();
    private readonly IdleTimer _idle;
    private readonly CancellationTokenRegistration _attempt;
    private readonly ITimer _timer;
    private volatile bool _hasExpired;

    /// <param name="idle">Already started with <paramref name="timeout"/>.</param>
    /// <param name="attempt">The attempt's other timeouts.</param>
    public RouteIdleTimeout(IdleTimer idle, TimeSpan timeout, TimeProvider time, CancellationToken attempt)
    {
        _idle = idle;
        _attempt = attempt.UnsafeRegister(static ended => ((CancellationTokenSource)ended!).Cancel(), _ended);
        _timer = time.OnCurrentLoop()
            .CreateTimer(static t => ((RouteIdleTimeout)t!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Wait(timeout);
    }

    /// <summary>Canceled by this timeout and by the attempt's others.</summary>
    public CancellationToken Token => _ended.Token;

    public bool HasExpired => _hasExpired;

    public void Dispose()
    {
        _timer.Dispose();
        _attempt.Unregister();
    }

    private void Check()
    {
        var left = _idle.TimeLeft();
        if (left > TimeSpan.Zero)
        {
            Wait(left);
            return;
        }

        _hasExpired = true;
        _ended.Cancel();
    }

    /// <summary>A system timer cannot wait longer than 49 days, so a long wait is made in steps.</summary>
    private void Wait(TimeSpan time)
    {
        var step = TimeSpan.FromTicks(Math.Min(time.Ticks, TimeSpan.TicksPerDay));
        _timer.Change(step, Timeout.InfiniteTimeSpan);
    }
}
