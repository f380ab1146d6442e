using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Creates the load balancing policy that a cluster is configured with.</summary>
internal static class LoadBalancingPolicies
{
    /// <param name="weights">In the same order.</param>
    public static ILoadBalancingPolicy Create(
        Balancing balancing, ReadOnlySpan<EndpointLoad> loads, ReadOnlySpan<int> weights, RoundRobinCounter turns)
    {
        if (balancing.Algorithm == BalancingAlgorithm.RoundRobin)
        {
            return new RoundRobinPolicy(weights, turns);
        }

        var draw = new WeightedRandom(weights);
        return balancing.Algorithm switch
        {
            _ when loads.IsEmpty => new RandomPolicy(draw),
            BalancingAlgorithm.LeastRequest => new LeastRequestPolicy(draw, balancing.ChoiceCount),
            BalancingAlgorithm.Random => new RandomPolicy(draw),
            BalancingAlgorithm.RingHash => new ConsistentHashPolicy(
                new HashRing(Keys(loads), weights, balancing.MinimumRingSize, balancing.MaximumRingSize), draw.Mean, balancing.HashBalancePercent),
            BalancingAlgorithm.Maglev =>
                new ConsistentHashPolicy(new MaglevTable(Keys(loads), weights), draw.Mean, balancing.HashBalancePercent),
            _ => new PeakEwmaPolicy(draw),
        };
    }

    private static ulong[] Keys(ReadOnlySpan<EndpointLoad> loads)
    {
        var keys = new ulong[loads.Length];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = loads[i].Key;
        }

        return keys;
    }
}
