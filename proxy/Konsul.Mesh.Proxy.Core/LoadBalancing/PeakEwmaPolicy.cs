namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The default policy: of a few random endpoints, picks the one that is expected to respond first.</summary>
/// <remarks>
/// This is Mitzenmacher's power of d choices, with tower's cost: the peak EWMA of the latency × (active requests per weight + 1). Each
/// drawn endpoint is compared with the best one so far, and the first of these rules that applies decides:
/// <list type="number">
/// <item>An endpoint that hangs loses.</item>
/// <item>If their active requests or their peaks differ clearly, the cheaper one wins.</item>
/// <item>If their <see cref="TypicalLatency"/> differs clearly, the faster one wins.</item>
/// <item>The one that is behind on its weighted share wins. This is stride scheduling, so equal endpoints take turns.</item>
/// </list>
/// Errors are quick and leave an endpoint idle. The second and third rule therefore never favor the one that has clearly more errors, which
/// holds it to its share.
/// </remarks>
internal sealed class PeakEwmaPolicy(WeightedRandom draw) : ILoadBalancingPolicy
{
    /// <summary>Two endpoints of a half busy service are often both busy; four seldom are.</summary>
    private const int Choices = 4;

    /// <summary>An endpoint in slow start is mostly idle and wins most comparisons, so it may only be among the first choices.</summary>
    private const int SlowStartChoices = 2;

    /// <summary>Peaks within this factor say nothing about the next response.</summary>
    private const double SimilarPeakFactor = 4;

    /// <summary>Error rates within this distance are put down to the requests, and not to the endpoints.</summary>
    private const double SimilarErrorRate = 0.1;

    private const int Tries = 3;

    /// <summary>The most rounds by which a returning endpoint catches up on its share.</summary>
    private const double MaxCatchUp = 8;

    public int Pick(in Candidates from)
    {
        if (from.Count == 1)
        {
            return from.Allows(0) ? 0 : -1;
        }

        Span<int> drawn = stackalloc int[Choices];
        drawn = drawn[..Math.Min(Choices, from.Count)];
        var best = -1;
        for (var i = 0; i < Tries && best < 0; i++)
        {
            draw.NextDistinct(drawn, from.Random);
            best = BestOf(from, drawn);
        }

        return best;
    }

    /// <returns>-1 if none of them takes the request.</returns>
    private int BestOf(in Candidates from, ReadOnlySpan<int> drawn)
    {
        var best = -1;
        var compared = 0;
        foreach (var at in drawn)
        {
            var isTooLate = compared >= SlowStartChoices && from.IsInSlowStart(at);
            if (isTooLate || !from.Takes(at))
            {
                continue;
            }

            best = best < 0 ? at : Better(from, best, at);
            compared++;
        }

        return best;
    }

    private int Better(in Candidates from, int a, int b)
    {
        var first = from.Loads[a];
        var second = from.Loads[b];
        var firstHangs = first.Hangs(from.Now);
        if (firstHangs != second.Hangs(from.Now))
        {
            return firstHangs ? b : a;
        }

        var sooner = ExpectedSooner(first, second, from.Now);
        var later = ReferenceEquals(sooner, first) ? second : first;
        if (sooner is not null && sooner.ErrorRate <= later.ErrorRate + SimilarErrorRate)
        {
            return ReferenceEquals(sooner, first) ? a : b;
        }

        // An endpoint in slow start is behind on its share by design, so the random order of the draw decides instead.
        return from.IsInSlowStart(a) || from.IsInSlowStart(b) || IsBehind(first, second) ? a : b;
    }

    /// <returns>The one that is expected to respond sooner; null if they are alike.</returns>
    private EndpointLoad? ExpectedSooner(EndpointLoad first, EndpointLoad second, long now)
    {
        var firstPeak = first.Latency(now);
        var secondPeak = second.Latency(now);
        var hasSimilarPeaks = Math.Max(firstPeak, secondPeak) < SimilarPeakFactor * Math.Min(firstPeak, secondPeak);
        if (hasSimilarPeaks && IsSimilarlyBusy(first, second))
        {
            return TypicallyFaster(first, second, now);
        }

        var firstCost = Cost(first, firstPeak);
        var secondCost = Cost(second, secondPeak);
        if (firstCost == secondCost)
        {
            return null;
        }

        return firstCost < secondCost ? first : second;
    }

    private static EndpointLoad? TypicallyFaster(EndpointLoad first, EndpointLoad second, long now)
    {
        if (first.IsSlowerThan(second, now))
        {
            return second;
        }

        return second.IsSlowerThan(first, now) ? first : null;
    }

    private double Cost(EndpointLoad endpoint, double latency)
    {
        var activePerWeight = endpoint.Pending * draw.Mean / endpoint.Weight;
        return latency * (activePerWeight + 1);
    }

    /// <summary>Less than one request of the lighter endpoint is no difference, or it would win whenever it is idle.</summary>
    private static bool IsSimilarlyBusy(EndpointLoad first, EndpointLoad second)
    {
        var imbalance = Math.Abs(((long)first.Pending * second.Weight) - ((long)second.Pending * first.Weight));
        return imbalance < Math.Max(first.Weight, second.Weight);
    }

    /// <summary>Whether the first is behind on its share. Forgets any lag beyond <see cref="MaxCatchUp"/>.</summary>
    private static bool IsBehind(EndpointLoad first, EndpointLoad second)
    {
        var (behind, ahead) = first.Pass <= second.Pass ? (first, second) : (second, first);
        behind.Pass = Math.Max(behind.Pass, ahead.Pass - (MaxCatchUp / Math.Min(behind.Weight, ahead.Weight)));
        return ReferenceEquals(behind, first);
    }
}
