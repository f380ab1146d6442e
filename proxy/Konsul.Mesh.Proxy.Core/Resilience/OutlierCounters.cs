using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>The outlier detection counters of one endpoint. Thread-safe; a success costs one increment.</summary>
internal sealed class OutlierCounters
{
    private readonly SuccessWindow _window = new();
    private int _failures;
    private int _gatewayFailures;
    private int _localFailures;
    private int _failed;
    private int _all;
    private long _lastFailure;

    /// <summary>The number of recent ejections. Guarded by the cluster's lock.</summary>
    public int Ejections { get; set; }

    /// <param name="onProbation">On probation, one failure causes an ejection.</param>
    /// <param name="second">The current time in seconds, from any origin.</param>
    /// <returns>The reason to eject the endpoint, or null.</returns>
    public string? Add(Outcome outcome, OutlierDetection rules, bool onProbation, long second)
    {
        Interlocked.Increment(ref _all);
        var isSlipping = rules.WindowSuccessPercent > 0 && _window.Add(outcome == Outcome.Success, second, rules.WindowSuccessPercent);
        if (outcome == Outcome.Success)
        {
            Clear(ref _failures);
            Clear(ref _gatewayFailures);
            Clear(ref _localFailures);
            return null;
        }

        Interlocked.Increment(ref _failed);
        Volatile.Write(ref _lastFailure, second);
        if (outcome == Outcome.LocalFailure)
        {
            return Reaches(ref _localFailures, rules.ConsecutiveLocalFailures, onProbation)
                ? "consecutive local origin failures"
                : Window(isSlipping);
        }

        Clear(ref _localFailures);
        var isOver = Reaches(ref _failures, rules.ConsecutiveFailures, onProbation);
        if (outcome == Outcome.GatewayFailure)
        {
            isOver |= Reaches(ref _gatewayFailures, rules.ConsecutiveGatewayFailures, onProbation);
        }
        else
        {
            Clear(ref _gatewayFailures);
        }

        return isOver ? "consecutive failures" : Window(isSlipping);
    }

    /// <summary>Failures since the last success. They expire, because an idle failover target has no success to clear them.</summary>
    public int RecentFailures(long second, TimeSpan maxAge) => second - Volatile.Read(ref _lastFailure) > maxAge.TotalSeconds
        ? 0
        : Volatile.Read(ref _failures) + Volatile.Read(ref _localFailures);

    /// <summary>The counts since the last call.</summary>
    public (int Good, int All) Take()
    {
        var all = Interlocked.Exchange(ref _all, 0);
        return (all - Interlocked.Exchange(ref _failed, 0), all);
    }

    /// <summary>Resets the counters, so that failures before an ejection do not count after it.</summary>
    public void Forget()
    {
        _window.Clear();
        Clear(ref _failures);
        Clear(ref _gatewayFailures);
        Clear(ref _localFailures);
        Take();
    }

    private static string? Window(bool isSlipping) => isSlipping ? "low success rate" : null;

    private static bool Reaches(ref int count, int limit, bool onProbation) =>
        Interlocked.Increment(ref count) >= (onProbation ? 1 : limit) && limit > 0;

    /// <summary>Writes only if nonzero, so that successes do not invalidate other cores' cache lines.</summary>
    private static void Clear(ref int count)
    {
        if (Volatile.Read(ref count) != 0)
        {
            Volatile.Write(ref count, 0);
        }
    }
}
