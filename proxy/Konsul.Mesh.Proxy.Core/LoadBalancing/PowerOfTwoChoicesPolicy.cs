namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// Power of two choices over peak EWMA: of two random endpoints, picks the one with the lower latency × (active requests / weight + 1). An
/// unresponsive endpoint loses. Between similar endpoints, the one that is behind on its share wins.
/// </summary>
internal sealed class PowerOfTwoChoicesPolicy(WeightedRandom draw) : ILoadBalancingPolicy
{
    /// <summary>Latencies within this factor say nothing about the next response.</summary>
    private const double SimilarLatencyFactor = 4;

    private const int Tries = 3;
    private const double MaxCatchUp = 8;

    public int Pick(in Candidates from)
    {
        if (from.Count == 1)
        {
            return from.Allows(0) ? 0 : -1;
        }

        for (var i = 0; i < Tries; i++)
        {
            var a = draw.Next(from.Random);
            var b = draw.NextExcept(a, from.Random);
            var (takesA, takesB) = (from.Takes(a), from.Takes(b));
            if (takesA || takesB)
            {
                return takesA && takesB ? Cheaper(from, a, b) : takesA ? a : b;
            }
        }

        return -1;
    }

    private int Cheaper(in Candidates from, int a, int b)
    {
        var (first, second) = (from.Loads[a], from.Loads[b]);
        if (first.Hangs(from.Now) is var hangs && hangs != second.Hangs(from.Now))
        {
            return hangs ? b : a;
        }

        var (loadA, loadB) = (first.Pending * draw.Mean / first.Weight, second.Pending * draw.Mean / second.Weight);
        var (latencyA, latencyB) = (first.Latency(from.Now), second.Latency(from.Now));
        var (costA, costB) = (latencyA * (loadA + 1), latencyB * (loadB + 1));

        // Less than one request of the lighter endpoint is no difference, or it would win whenever it is idle.
        var imbalance = Math.Abs(((long)first.Pending * second.Weight) - ((long)second.Pending * first.Weight));
        var alike = imbalance < Math.Max(first.Weight, second.Weight)
            && latencyA < SimilarLatencyFactor * latencyB && latencyB < SimilarLatencyFactor * latencyA;
        if (!alike && costA != costB)
        {
            return costA < costB ? a : b;
        }

        // An endpoint in slow start is behind on its share by design, so use the pair's random order instead.
        return from.IsInSlowStart(a) || from.IsInSlowStart(b) || IsBehind(first, second) ? a : b;
    }

    /// <summary>Whether the first is behind on its share. A returning endpoint catches up by at most a few rounds.</summary>
    private static bool IsBehind(EndpointLoad first, EndpointLoad second)
    {
        var (behind, ahead) = first.Pass <= second.Pass ? (first, second) : (second, first);
        behind.Pass = Math.Max(behind.Pass, ahead.Pass - (MaxCatchUp / Math.Min(behind.Weight, ahead.Weight)));
        return ReferenceEquals(behind, first);
    }
}
