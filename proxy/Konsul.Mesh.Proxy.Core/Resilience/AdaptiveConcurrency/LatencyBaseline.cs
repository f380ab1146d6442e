namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>A service's latency without a queue, as learned from ordinary traffic. All times are in seconds. Not thread-safe.</summary>
internal sealed class LatencyBaseline
{
    /// <summary>Shorter delays are scheduling noise, and not worth a refusal.</summary>
    private const double LeastQueueDelay = 0.1;

    /// <summary>A call that is canceled later than this is taken for a long poll. A queue that long shows in the latency first.</summary>
    private const double LongestTimeout = 15;

    /// <summary>A timeout within this multiple of the baseline cuts off ordinary calls too.</summary>
    private const double Tolerance = 1.25;

    /// <summary>The weights of one window. The baseline rises slowly, so that it does not keep up with a growing queue.</summary>
    private const double RiseSmoothing = 1.0 / 64;
    private const double FallSmoothing = 1.0 / 2;

    /// <summary>Fewer timeouts are put down to the requests, and not to the service.</summary>
    private const double ManyTimeouts = 0.25;

    /// <summary>Null until a call has been answered.</summary>
    private double? _latency;

    /// <summary>The highest latency that needs no action.</summary>
    public double Target => Value + Math.Max(Value, LeastQueueDelay);

    private double Value => _latency ?? 0;

    /// <summary>Whether a latency is nearer to the baseline than to the target.</summary>
    public bool IsNear(double latency) => latency < (Value + Target) / 2;

    /// <summary>Whether a call that ended unanswered after this wait may have timed out in a queue.</summary>
    public bool IsTimeout(double waited) => waited > Math.Max(Value, LeastQueueDelay) && waited <= LongestTimeout;

    /// <summary>
    /// Whether a queue has reached the clients' timeout: many calls time out, and even the quick answers are nearer to that timeout than to
    /// the baseline. Impatient clients and a broken route leave the other calls as quick as before.
    /// </summary>
    public bool IsTimingOut(in WindowSummary window)
    {
        var midpoint = (Value + window.Timeout) / 2;
        var areAnswersLate = window.Latency >= midpoint && window.Timeout > Tolerance * Value;
        return window.TimeoutFraction >= ManyTimeouts && (window.Latency is null || areAnswersLate);
    }

    /// <summary>Whether many calls time out, and even the quick answers have waited.</summary>
    public bool IsSlowAndLosingCalls(in WindowSummary window) => window.TimeoutFraction >= ManyTimeouts && window.Latency > Target;

    /// <summary>Learns from a window in which no limit was in force. A much higher latency may be a queue's, and is ignored.</summary>
    public void Follow(double latency)
    {
        Lower(latency);
        if (IsNear(latency))
        {
            _latency += RiseSmoothing * (latency - Value);
        }
    }

    /// <summary>Learns from a window under a limit. The limit keeps a short queue, so the baseline would drift if it could rise.</summary>
    public void Lower(double latency)
    {
        _latency ??= latency;
        _latency -= FallSmoothing * Math.Max(0, Value - latency);
    }

    /// <summary>Accepts a latency above the target as the new normal.</summary>
    public void Reset(double latency) => _latency = latency;
}
