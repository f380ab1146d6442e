namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Weighted round robin load balancing without a lock.</summary>
/// <remarks>
/// Static stride scheduling, as gRPC's weighted round robin has it (gRFC A58): in round r an endpoint of weight w has its turn when
/// w·r passes a multiple of the greatest weight. Which round that is differs by endpoint, so that light ones do not come all at once.
/// </remarks>
internal sealed class RoundRobinPolicy : ILoadBalancingPolicy
{
    private const int Tries = 8;
    private const long Full = 65535;
    private readonly RoundRobinCounter _turns;

    /// <summary>Scaled so that the greatest is <see cref="Full"/>; null when all weigh the same.</summary>
    private readonly long[]? _weights;

    public RoundRobinPolicy(ReadOnlySpan<int> weights, RoundRobinCounter turns)
    {
        _turns = turns;
        if (weights.IsEmpty || weights.IndexOfAnyExcept(weights[0]) < 0)
        {
            return;
        }

        var greatest = 0;
        foreach (var weight in weights)
        {
            greatest = Math.Max(greatest, weight);
        }

        _weights = new long[weights.Length];
        for (var i = 0; i < weights.Length; i++)
        {
            _weights[i] = Math.Max(1, weights[i] * Full / greatest);
        }
    }

    public int Pick(in Candidates from)
    {
        for (var tries = 0; tries < Tries;)
        {
            var (round, at) = Math.DivRem(_turns.Next(), from.Count);
            if (_weights is not null && ((_weights[at] * round) + (at * Full / 2)) % Full < Full - _weights[at])
            {
                continue;
            }

            if (from.Takes((int)at))
            {
                return (int)at;
            }

            tries++;
        }

        return -1;
    }
}
