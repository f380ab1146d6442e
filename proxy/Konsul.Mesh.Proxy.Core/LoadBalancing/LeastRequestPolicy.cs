namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Of some endpoints drawn by weight, the one with the fewest pending requests for its weight.</summary>
internal sealed class LeastRequestPolicy(WeightedRandom draw, int choices) : ILoadBalancingPolicy
{
    public int Pick(in Candidates from)
    {
        var best = -1;
        var least = double.MaxValue;
        for (var i = 0; i < choices; i++)
        {
            var at = best < 0 || from.Count == 1 ? draw.Next(from.Random) : draw.NextBut(best, from.Random);
            var load = (double)from.Loads[at].Pending / from.Loads[at].Weight;
            if (load < least && from.Takes(at))
            {
                (best, least) = (at, load);
            }
        }

        return best;
    }
}
