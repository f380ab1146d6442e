using Konsul.Mesh.Model;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Samples endpoint indexes in proportion to their weights.</summary>
internal sealed class WeightedRandom
{
    private readonly int _count;

    /// <summary>Cumulative weights; null when all weights are equal.</summary>
    private readonly int[]? _sums;

    public WeightedRandom(ReadOnlySpan<int> weights)
    {
        _count = weights.Length;
        Mean = weights.IsEmpty ? 1 : weights[0];
        if (weights.IsEmpty || weights.IndexOfAnyExcept(weights[0]) < 0)
        {
            return;
        }

        long total = 0;
        foreach (var weight in weights)
        {
            total += weight;
        }

        Mean = (double)total / weights.Length;

        // Scale the weights so that their sum fits the random generator's range.
        var scale = Math.Min(1, (int.MaxValue / 2) / (double)total);
        _sums = new int[weights.Length];
        var sum = 0;
        for (var i = 0; i < weights.Length; i++)
        {
            sum += Math.Max(1, (int)(weights[i] * scale));
            _sums[i] = sum;
        }
    }

    public double Mean { get; }

    public int Next(IRandom random)
    {
        if (_sums is null)
        {
            return random.Next(_count);
        }

        var at = Array.BinarySearch(_sums, random.Next(_sums[^1]) + 1);
        return at >= 0 ? at : ~at;
    }

    /// <summary>Fills <paramref name="indexes"/> with different samples. Requires at least that many endpoints.</summary>
    /// <remarks>A repeat is replaced by the next unused index from a random one, which bounds the work whatever the weights are.</remarks>
    public void NextDistinct(Span<int> indexes, IRandom random)
    {
        for (var i = 0; i < indexes.Length; i++)
        {
            var used = indexes[..i];
            var at = Next(random);
            if (used.Contains(at))
            {
                at = random.Next(_count);
                while (used.Contains(at))
                {
                    at = (at + 1) % _count;
                }
            }

            indexes[i] = at;
        }
    }

    /// <summary>Samples an index except <paramref name="other"/>. Requires at least two endpoints.</summary>
    public int NextExcept(int other, IRandom random)
    {
        if (_sums is null)
        {
            var drawn = random.Next(_count - 1);
            return drawn >= other ? drawn + 1 : drawn;
        }

        var at = Next(random);
        return at == other ? (at + 1 + random.Next(_count - 1)) % _count : at;
    }
}
