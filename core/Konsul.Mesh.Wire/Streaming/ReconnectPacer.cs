using Grpc.Core;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Spreads the reconnects of a large mesh, and backs off when the servers cannot keep up. One writer; any readers.</summary>
public sealed class ReconnectPacer(int servers, TimeProvider time, IRandom random)
{
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(30);

    /// <summary>An attempt that took this long to fail has timed out, which suggests overload.</summary>
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(3);

    /// <summary>How long an attempt may take before the proxy's other loops look for a server.</summary>
    private static readonly TimeSpan AttemptTime = TimeSpan.FromSeconds(15);

    private volatile Turn? _turn;
    private int _timeouts;

    /// <summary>From the servers; zero in a small mesh.</summary>
    public TimeSpan Spread { get; set; }

    /// <summary>Positive while the proxy awaits or takes its turn. Routine calls should open no connection meanwhile.</summary>
    public TimeSpan HoldOff => _turn is { } turn ? turn.Delay + AttemptTime - time.GetElapsedTime(turn.Since) : TimeSpan.Zero;

    /// <summary>Whether the server has told the proxy when to return. Its connection is open.</summary>
    public bool IsRefused => _turn is { IsRefused: true };

    /// <summary>A random delay within the spread, which each timeout quadruples.</summary>
    public TimeSpan Backoff(int timeouts) =>
        TimeSpan.FromTicks(Math.Min(MaxDelay.Ticks, Spread.Ticks << (2 * Math.Min(timeouts, 4)))) * random.NextDouble();

    internal void Reset() => (_turn, _timeouts) = (null, 0);

    /// <param name="error">Null if the proxy ended the stream.</param>
    /// <param name="failures">In a row; the first is the loss of a stream that worked.</param>
    /// <param name="took">From the start of the attempt.</param>
    /// <returns>The delay to add before the next attempt.</returns>
    internal TimeSpan OnFailure(RpcException? error, int failures, TimeSpan took)
    {
        var pushback = error is null ? null : RetryPushback.DelayOf(error);
        if (pushback is null && (Spread == TimeSpan.Zero || error?.StatusCode is not (StatusCode.Unavailable or StatusCode.Internal)))
        {
            Reset();
            return TimeSpan.Zero;
        }

        // A server that is down costs nothing to try, so the next one of the round follows at once.
        var hasTimedOut = failures > 1 && took >= Slow;
        var delay = pushback ?? (hasTimedOut ? Backoff(++_timeouts) : (failures - 1) % servers == 0 ? Backoff(0) : TimeSpan.Zero);
        _turn = new Turn(time.GetTimestamp(), delay, pushback is not null);
        return delay;
    }

    private sealed record Turn(long Since, TimeSpan Delay, bool IsRefused);
}
