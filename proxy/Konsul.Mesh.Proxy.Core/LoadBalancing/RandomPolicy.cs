namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Weighted random load balancing.</summary>
internal sealed class RandomPolicy(WeightedRandom draw) : ILoadBalancingPolicy
{
    private const int Tries = 8;

    public int Pick(in Candidates from)
    {
        for (var i = 0; i < Tries; i++)
        {
            var at = draw.Next(from.Random);
            if (from.Takes(at))
            {
                return at;
            }
        }

        return -1;
    }
}
