namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Finds a concurrency limit for a service while it is overloaded, and only then. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// A call counts from its admission to its response headers. The ends of calls are summarized in windows. Ordinarily there is no limit, and
/// the windows go to an <see cref="OverloadDetector"/>. Once that reports overload, they steer a <see cref="GradientLimit"/> until it is
/// obsolete. Both learn the <see cref="LatencyBaseline"/> from the calls as they come, so no call is held back in order to measure it.
/// </remarks>
internal sealed class LimitEstimator
{
    /// <summary>The least size of a window without a limit. A false alarm can lose calls, so it is large.</summary>
    private const double DetectionSeconds = 1;
    private const int DetectionSamples = 20;

    /// <summary>The least size of a window under a limit, which may admit few calls and must react soon.</summary>
    private const double ControlSeconds = 0.5;
    private const int ControlSamples = 3;

    private readonly bool _seesAllCalls;
    private readonly SampleWindow _window = new();
    private readonly LatencyBaseline _baseline = new();
    private OverloadDetector _detector;

    /// <summary>Null unless the service is overloaded.</summary>
    private GradientLimit? _limit;

    /// <param name="seesAllCalls">
    /// Whether it runs at an instance, and not at one of its callers. It then reacts sooner, because a call that it holds back only waits,
    /// and it can use the app's throughput too.
    /// </param>
    public LimitEstimator(bool seesAllCalls)
    {
        _seesAllCalls = seesAllCalls;
        _detector = new OverloadDetector(_baseline, isEager: seesAllCalls);
    }

    /// <inheritdoc cref="LatencyBaseline.Target"/>
    public double TargetLatency => _baseline.Target;

    /// <returns>Infinity unless the service is overloaded.</returns>
    public double LimitAt(double now)
    {
        if (_limit?.IsObsolete(now) == true)
        {
            Lift();
        }

        return _limit?.Value ?? double.PositiveInfinity;
    }

    /// <summary>Ends the limit if there is one. Another needs new evidence.</summary>
    public void Lift()
    {
        if (_limit is not null)
        {
            _limit = null;
            _detector = new OverloadDetector(_baseline, isEager: _seesAllCalls);
        }
    }

    /// <summary>Notes that the limit keeps a call from the service.</summary>
    public void HoldBack(double now) => _limit?.HoldBack(now);

    public void BeginCall(double now) => _window.BeginCall(now);

    /// <param name="waited">Since <see cref="BeginCall"/>.</param>
    public void EndCall(CallResult result, double waited, double now)
    {
        _window.EndCall();
        if (result == CallResult.Answered)
        {
            _window.AddAnswer(waited);
        }
        else if (result == CallResult.Unanswered && _baseline.IsTimeout(waited))
        {
            _window.AddTimeout(waited);
        }

        if (IsWindowFull(now))
        {
            Evaluate(_window.Close(now));
        }
    }

    private bool IsWindowFull(double now)
    {
        var length = _window.Length(now);
        if (_limit is null)
        {
            return length >= (_seesAllCalls ? ControlSeconds : DetectionSeconds) && _window.Samples >= DetectionSamples;
        }

        // A change of the limit takes about one latency to show.
        return length >= Math.Max(ControlSeconds, _baseline.Target) && _window.Samples >= ControlSamples;
    }

    private void Evaluate(in WindowSummary window)
    {
        if (_limit is not null)
        {
            _limit.Update(window);
        }
        else if (_detector.IsOverloaded(window))
        {
            _limit = new GradientLimit(_baseline, window, _seesAllCalls ? new KneeFinder() : null);
        }
    }
}
