namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Limits a cluster's concurrent calls while it is overloaded, and only then. Thread-safe.</summary>
/// <remarks>
/// A call counts from its admission to its response headers, so streams, tunnels and downloads hold nothing. The ends of calls are
/// summarized in windows. Ordinarily every call is admitted, and the windows go to an <see cref="OverloadDetector"/>. Once that reports
/// overload, they steer a <see cref="GradientLimit"/> until it is obsolete. Both learn the <see cref="LatencyBaseline"/> from the calls as
/// they come, so no call is refused in order to measure it.
/// </remarks>
internal sealed class AdaptiveConcurrencyLimit
{
    /// <summary>The least size of a window without a limit, in seconds and in calls. A false alarm loses calls, so it is large.</summary>
    private const double DetectionSeconds = 1;
    private const int DetectionSamples = 20;

    /// <summary>The least size of a window under a limit, which may admit few calls and must react soon.</summary>
    private const double ControlSeconds = 0.5;
    private const int ControlSamples = 3;

    private readonly double _frequency;
    private readonly Lock _lock = new();
    private readonly SampleWindow _window = new();
    private readonly LatencyBaseline _baseline = new();
    private OverloadDetector _detector;

    /// <summary>Null unless the cluster is overloaded.</summary>
    private GradientLimit? _limit;

    /// <param name="frequency">Timestamps per second.</param>
    public AdaptiveConcurrencyLimit(long frequency)
    {
        _frequency = frequency;
        _detector = new OverloadDetector(_baseline);
    }

    /// <returns>Null if the call is refused.</returns>
    public ConcurrencyPermit? TryAdmit(long timestamp)
    {
        var now = timestamp / _frequency;
        lock (_lock)
        {
            if (_limit is not null && _limit.IsObsolete(now))
            {
                _limit = null;
                _detector = new OverloadDetector(_baseline);
            }

            var slot = _limit?.TryTake(now);
            if (_limit is not null && slot is null)
            {
                return null;
            }

            _window.BeginCall(now);
            return new ConcurrencyPermit(this, timestamp, slot);
        }
    }

    public void Release(in ConcurrencyPermit permit, CallResult result, long timestamp)
    {
        var now = timestamp / _frequency;
        var waited = (timestamp - permit.Admitted) / _frequency;
        lock (_lock)
        {
            _limit?.Return(permit.Slot);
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
    }

    private bool IsWindowFull(double now)
    {
        var length = _window.Length(now);
        if (_limit is null)
        {
            return length >= DetectionSeconds && _window.Samples >= DetectionSamples;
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
            _limit = new GradientLimit(_baseline, window);
        }
    }
}
