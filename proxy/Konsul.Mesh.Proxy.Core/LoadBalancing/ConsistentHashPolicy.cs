namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// The same endpoint for the same key, on every proxy, with nothing shared between them. While that one is out or, with a bound, has its
/// fill, its keys jump to others, each to its own.
/// </summary>
/// <remarks>The bound is Mirrokni's (arXiv 1608.01350), the jumps instead of steps along the ring are from arXiv 1908.08762.</remarks>
/// <param name="table">Keys to endpoints.</param>
/// <param name="mean">Of the endpoints' weights.</param>
/// <param name="balancePercent">What an endpoint may have of the mean load; 0 for no bound.</param>
internal sealed class ConsistentHashPolicy(IHashTable table, double mean, int balancePercent) : ILoadBalancingPolicy
{
    private const int Jumps = 32;

    public int Pick(in Candidates from)
    {
        var key = from.Hash ?? StableHash.Mix((ulong)BitConverter.DoubleToInt64Bits(from.Random.NextDouble()));
        var bound = balancePercent == 0 ? double.MaxValue : balancePercent / 100.0 * (from.Pending + 1) / from.Count;
        for (var i = 0; i < Jumps; i++)
        {
            var at = table.Find(key);
            if (from.Allows(at) && from.Loads[at].Pending < Math.Ceiling(bound * from.Loads[at].Weight / mean))
            {
                return at;
            }

            key = StableHash.Next(key);
        }

        return -1;
    }
}
