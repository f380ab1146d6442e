namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>The concurrency limit during one overload. All times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// It steers the latency to the baseline's target, which leaves a short queue that keeps the app busy. After each window the limit is
/// multiplied by the gradient √(target / latency), or halved if calls time out. By Little's law, throughput × target calls can be in
/// flight within the target, so the limit goes no lower than that while an old queue drains. It grows only after it has held back a call.
/// If halving the limit does not bring the latency down, the latency is not a queue's, and becomes the baseline.
/// </remarks>
internal sealed class GradientLimit
{
    /// <summary>The least limits of all callers together must fit the app, or its queue would never drain.</summary>
    private const double MinLimit = 1;
    private const double MinGradient = 0.5;
    private const double MaxGradient = 1.5;

    /// <summary>The limit is lifted when it has held back nothing for this long: with a latency near the baseline, or with any.</summary>
    private const double RecoveredLifetime = 2;
    private const double UnusedLifetime = 5;

    /// <summary>The limit is lifted when no window has ended for this long, as happens when only long polls remain.</summary>
    private const double UninformedLifetime = 20;

    /// <summary>A queue has drained after this multiple of its delay, and after as many seconds.</summary>
    private const double DrainFactor = 3;

    private readonly LatencyBaseline _baseline;
    private readonly KneeFinder? _knee;
    private double _limit;
    private double _lastHeldBack;
    private double _lastUpdate;
    private bool _hasQueueGone;
    private SlowSpell? _slowSpell;

    /// <param name="window">The one that showed the overload.</param>
    /// <param name="knee">Null if the calls are only a part of the app's, so that their throughput says nothing about it.</param>
    public GradientLimit(LatencyBaseline baseline, in WindowSummary window, KneeFinder? knee)
    {
        _baseline = baseline;
        _knee = knee;
        _limit = Math.Max(MinLimit, window.Throughput * baseline.Target);
        _lastHeldBack = window.End;
        _lastUpdate = window.End;
    }

    public double Value => _limit;

    /// <summary>Whether there is no longer evidence of overload.</summary>
    public bool IsObsolete(double now) =>
        _hasQueueGone || now - _lastHeldBack > UnusedLifetime || now - _lastUpdate > UninformedLifetime + _baseline.Target;

    public void HoldBack(double now) => _lastHeldBack = now;

    public void Update(in WindowSummary window)
    {
        var hasHeldBack = _lastHeldBack > _lastUpdate;
        _lastUpdate = window.End;
        if (window.Latency is not { } latency)
        {
            _slowSpell = null;
            _limit = Math.Max(MinLimit, _limit * MinGradient);
            return;
        }

        _baseline.Lower(latency);
        var target = _baseline.Target;
        var isTimingOut = _baseline.IsTimingOut(window);
        var isSlow = isTimingOut || latency > target;
        var gradient = Math.Clamp(Math.Sqrt(target / latency), MinGradient, MaxGradient);
        var sustainable = window.Throughput * target;
        var next = isTimingOut ? _limit * MinGradient : Math.Max(_limit * gradient, sustainable);
        if (hasHeldBack && _knee is not null)
        {
            next = Math.Min(next, Math.Max(sustainable, _knee.Update(_limit, window)));
        }

        var mayGrow = hasHeldBack && !isSlow;
        _slowSpell = isSlow ? _slowSpell ?? new SlowSpell(window.End, _limit) : null;
        _limit = Math.Max(MinLimit, mayGrow ? next : Math.Min(next, _limit));
        _hasQueueGone = window.End - _lastHeldBack > RecoveredLifetime && _baseline.IsNear(latency);
        AcceptIfUnaffected(latency, window.End);
    }

    /// <summary>If a much lower limit has had the time to reduce the latency and has not, accepts it and restores the limit.</summary>
    private void AcceptIfUnaffected(double latency, double now)
    {
        if (_slowSpell is not { } spell)
        {
            return;
        }

        spell.Highest = Math.Max(spell.Highest, latency);
        var isLimitHalved = _limit <= Math.Max(MinLimit, spell.FirstLimit / 2);
        var hasDrained = now - spell.Start >= DrainFactor * Math.Max(1, spell.Highest);
        if (isLimitHalved && hasDrained)
        {
            _baseline.Reset(latency);
            _limit = spell.FirstLimit;
            _slowSpell = null;
        }
    }

    /// <summary>Windows in a row in which some calls were answered, but too slowly.</summary>
    private sealed record SlowSpell(double Start, double FirstLimit)
    {
        public double Highest { get; set; }
    }
}
