using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>A <see cref="LimitEstimator"/> for an instance, which can test its alarms. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// An app whose dependency keeps getting slower looks exactly like one with a growing queue. But an instance's limit counts all calls, so
/// the first one that it admits meets an app that has worked off its queue. If no call is quick even then, there was no queue, and the
/// limit is lifted before it has cost a call. That test is void while the app may hold many calls whose clients have left.
/// </remarks>
internal sealed class AutomaticLimit
{
    private readonly LimitEstimator _estimator = new(seesAllCalls: true);

    /// <summary>When the current limit first admitted a call; null until then.</summary>
    private double? _trialStart;
    private bool _hasPassedTrial;

    /// <summary>Since the last quick response.</summary>
    private int _abandoned;

    private double QuickLatency => 2 * _estimator.TargetLatency;

    /// <returns>Infinity unless the app is overloaded.</returns>
    public double LimitAt(double now)
    {
        var limit = _estimator.LimitAt(now);
        var isUseless = !_hasPassedTrial && now - _trialStart > QuickLatency && _abandoned <= limit;
        if (double.IsFinite(limit) && !isUseless)
        {
            return limit;
        }

        _estimator.Lift();
        (_trialStart, _hasPassedTrial) = (null, false);
        return double.PositiveInfinity;
    }

    /// <inheritdoc cref="LimitEstimator.HoldBack"/>
    public void HoldBack(double now) => _estimator.HoldBack(now);

    /// <param name="atApp">The calls that the app may have to work on, including this one.</param>
    public void BeginCall(int atApp, double now)
    {
        _estimator.BeginCall(now);
        var limit = _estimator.LimitAt(now);
        if (double.IsFinite(limit) && atApp <= Math.Ceiling(limit))
        {
            _trialStart ??= now;
        }
    }

    public void EndCall(CallResult result, bool isAbandoned, double started, double now)
    {
        var isQuick = result == CallResult.Answered && now - started <= QuickLatency;
        _hasPassedTrial |= isQuick && started >= _trialStart;
        _abandoned = isQuick ? 0 : _abandoned + (isAbandoned ? 1 : 0);
        _estimator.EndCall(result, waited: now - started, now);
    }
}
