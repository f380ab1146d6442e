using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// A Ketama hash ring on which every endpoint has the same number of points, so that its points do not depend on the other endpoints. A
/// key belongs to the following point with the least distance per weight (Schindelhauer and Schomaker, "Weighted Distributed Hash Tables").
/// </summary>
internal sealed class HashRing : IHashTable
{
    private readonly ulong[] _points;
    private readonly int[] _owners;
    private readonly int[] _weights;
    private readonly int _maxWeight;

    /// <param name="keys">A hash of each endpoint's name.</param>
    /// <param name="weights">In the same order.</param>
    /// <param name="minimum">The size of a ring of four endpoints.</param>
    /// <param name="maximum">The maximum ring size, unless there are more endpoints.</param>
    public HashRing(ReadOnlySpan<ulong> keys, ReadOnlySpan<int> weights, int minimum, int maximum)
    {
        var each = HashTableSize.RingPointsPerEndpoint(keys.Length, minimum, maximum);
        (_points, _owners, _weights) = (new ulong[each * keys.Length], new int[each * keys.Length], weights.ToArray());
        _maxWeight = _weights.Max();
        for (var i = 0; i < _points.Length; i++)
        {
            (_points[i], _owners[i]) = (StableHash.Next(i % each == 0 ? keys[i / each] : _points[i - 1]), i / each);
        }

        Array.Sort(_points, _owners);
    }

    /// <summary>Stops at the first point of a heaviest endpoint, which no later one can beat.</summary>
    public int Find(ulong key)
    {
        var at = Array.BinarySearch(_points, key);
        var (best, least) = (0, double.MaxValue);
        for (at = at >= 0 ? at : ~at; ; at++)
        {
            at = at == _points.Length ? 0 : at;
            var weight = _weights[_owners[at]];
            var distance = (double)unchecked(_points[at] - key);
            (best, least) = distance / weight < least ? (_owners[at], distance / weight) : (best, least);
            if (distance / _maxWeight >= least)
            {
                return best;
            }
        }
    }
}
