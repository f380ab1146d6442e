using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>A cluster compiled for picking: parallel arrays, because a pick reads only loads.</summary>
internal sealed record ClusterModel
{
    /// <summary>As the snapshot has it.</summary>
    public required Cluster Config { get; init; }

    /// <summary>The endpoints it was compiled from, to see that nothing changed.</summary>
    public required ImmutableArray<Endpoint> Source { get; init; }

    /// <summary>Those of them that this proxy uses, near ones first.</summary>
    public required ImmutableArray<Endpoint> Chosen { get; init; }

    public required EndpointState[] Endpoints { get; init; }

    /// <summary>Of <see cref="Endpoints"/>, in the same order; so are the weights.</summary>
    public required EndpointLoad[] Loads { get; init; }

    public required int[] Weights { get; init; }

    /// <summary>Nearest first; one alone where distance does not matter.</summary>
    public required LocalityTier[] Tiers { get; init; }

    /// <summary>Percent of the requests for each tier, as running sums.</summary>
    public int[] Shares { get; init; } = [100];

    /// <summary>Endpoints that are not put out.</summary>
    public int Healthy { get; init; }

    /// <summary>So many are out that it does not count.</summary>
    public bool Panic { get; init; }

    /// <summary>Null when requests are not told apart.</summary>
    public RequestHash? Hash { get; init; }

    /// <summary>How long newcomers take to get their full share, timestamp units; 0 for at once.</summary>
    public double SlowStart { get; init; }

    /// <returns>Null when no endpoint is fit that was not tried.</returns>
    public EndpointState? Pick(ulong? hash, ReadOnlySpan<EndpointLoad?> tried, int pending, long now, IRandom random)
    {
        if (Healthy == 0 && !Panic)
        {
            return null;
        }

        var first = Tiers.Length == 1 ? 0 : FirstTier(random.Next(100));
        for (var i = 0; i < Tiers.Length; i++)
        {
            var tier = Tiers[(first + i) % Tiers.Length];
            if (tier.Count == 0)
            {
                continue;
            }

            var from = new Candidates
            {
                Loads = Loads.AsSpan(tier.Start, tier.Count),
                Tried = tried,
                Now = now,
                Random = random,
                Hash = hash,
                Panic = Panic,
                SlowStart = SlowStart,
                Pending = pending,
            };
            var picked = tier.Policy.Pick(from);
            picked = picked < 0 ? from.Search() : picked;
            if (picked >= 0)
            {
                return Endpoints[tier.Start + picked];
            }
        }

        return null;
    }

    /// <summary>One whose connection was refused a moment ago is better than none.</summary>
    public EndpointState? PickRefused(ReadOnlySpan<EndpointLoad?> tried, long now, IRandom random)
    {
        var from = new Candidates { Loads = Loads, Tried = tried, Now = now, Random = random, Panic = Panic };
        var picked = from.Search(evenRefused: true);
        return picked < 0 ? null : Endpoints[picked];
    }

    private int FirstTier(int drawn)
    {
        var tier = 0;
        while (Shares[tier] <= drawn)
        {
            tier++;
        }

        return tier;
    }
}
