namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Decides, window by window, whether a service without a limit is overloaded. Not thread-safe.</summary>
/// <remarks>
/// A high latency proves nothing, because bursts, slow routes and a slower version cause it too. Overload means that calls keep arriving
/// faster than the service answers them. Either a <see cref="LatencyRise"/> shows a growing queue, or that queue has reached the clients'
/// timeout, so that calls time out in several windows in a row. A latency that stays above the target without rising becomes the baseline.
/// </remarks>
/// <param name="isEager">
/// Whether many timeouts count as soon as the quick calls exceed the target. That finds the queue of an app which serves some calls first.
/// </param>
internal sealed class OverloadDetector(LatencyBaseline baseline, bool isEager)
{
    private const int LeastTimingOutWindows = 3;

    /// <summary>Null while the latency is within the target.</summary>
    private LatencyRise? _rise;
    private int _timingOutWindows;

    public bool IsOverloaded(in WindowSummary window)
    {
        var isTimingOut = baseline.IsTimingOut(window) || (isEager && baseline.IsSlowAndLosingCalls(window));
        _timingOutWindows = isTimingOut ? _timingOutWindows + 1 : 0;
        if (_timingOutWindows > 0 || window.Latency is not { } latency)
        {
            return _timingOutWindows >= LeastTimingOutWindows;
        }

        baseline.Follow(latency);
        if (latency <= baseline.Target)
        {
            _rise = null;
            return false;
        }

        if (_rise is null || !_rise.TryExtend(window, latency))
        {
            _rise = new LatencyRise(window, latency);
        }

        if (_rise.HasSettled)
        {
            baseline.Reset(latency);
        }

        return _rise.IsGrowingQueue;
    }
}
