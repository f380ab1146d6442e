using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>A cluster compiled for picking: parallel arrays, because a pick reads only loads.</summary>
internal sealed record ClusterModel
{
    public required Cluster Config { get; init; }

    /// <summary>The snapshot's endpoints, kept for change detection.</summary>
    public required ImmutableArray<Endpoint> Source { get; init; }

    /// <summary>The endpoints that this proxy uses, nearest first.</summary>
    public required ImmutableArray<Endpoint> Chosen { get; init; }

    public required EndpointState[] Endpoints { get; init; }

    /// <summary>Parallel to <see cref="Endpoints"/>, as are the weights.</summary>
    public required EndpointLoad[] Loads { get; init; }

    public required int[] Weights { get; init; }

    /// <summary>Nearest or hinted first. There is a single tier when locality is ignored.</summary>
    public required LocalityTier[] Tiers { get; init; }

    /// <summary>Cumulative percentages of requests by tier.</summary>
    public int[] Shares { get; init; } = [100];

    /// <summary>Those of <see cref="Endpoints"/> that the servers have lost contact with.</summary>
    public EndpointState[] Silent { get; init; } = [];

    /// <summary>The number of endpoints that are neither ejected nor unhealthy.</summary>
    public int Healthy { get; init; }

    /// <summary>Panic mode: too few endpoints are healthy, so health is ignored.</summary>
    public bool Panic { get; init; }

    /// <summary>Null without hash rules.</summary>
    public RequestHash? Hash { get; init; }

    /// <summary>The slow start window in timestamp units; 0 disables it.</summary>
    public double SlowStart { get; init; }

    /// <summary>Null unless the Service asks for it.</summary>
    public SessionAffinity? Affinity { get; init; }

    /// <summary>In timestamp units.</summary>
    public long AffinityTimeout { get; init; }

    /// <summary>Whether it has endpoints, and all are pods that exclude its port from the mesh.</summary>
    public bool IsExcluded { get; init; }

    /// <returns>Null when no eligible, untried endpoint is left.</returns>
    public EndpointState? Pick(in Candidates request)
    {
        if (Healthy == 0 && request is { Tolerated.Eligibility: Eligibility.Eligible, Excluded: not Eligibility.Eligible })
        {
            return null;
        }

        var picked = Balance(request);
        picked = Affinity?.Pick(request with { Loads = Loads }, picked, AffinityTimeout) ?? picked;
        return picked < 0 ? null : Endpoints[picked];
    }

    private int Balance(in Candidates request)
    {
        var usual = Silent.Length == Endpoints.Length ? Suspicion.Silent : Suspicion.Slow;
        var first = Tiers.Length == 1 ? 0 : FirstTier(request.Random.Next(100));
        for (var i = 0; i < Tiers.Length; i++)
        {
            var tier = Tiers[(first + i) % Tiers.Length];
            if (tier.Count == 0)
            {
                continue;
            }

            var from = request with { Loads = Loads.AsSpan(tier.Start, tier.Count), SlowStart = SlowStart };
            var picked = Pick(tier.Policy, from, isUsual: request.Tolerated.Suspicion == usual);
            if (picked >= 0)
            {
                return tier.Start + picked;
            }
        }

        return -1;
    }

    private static int Pick(ILoadBalancingPolicy policy, in Candidates tier, bool isUsual)
    {
        // Round robin would skip the same number of turns for each request on its way to a suspect endpoint.
        var hasAffinity = tier.Hash is not null && policy is ConsistentHashPolicy;
        var picked = hasAffinity || isUsual ? policy.Pick(tier) : -1;
        picked = picked < 0 ? tier.Search() : picked;
        if (picked < 0 || hasAffinity || !tier.Loads[picked].Hangs(tier.Now))
        {
            return picked;
        }

        var responsive = tier with { Tolerated = tier.Tolerated with { Suspicion = Suspicion.None } };
        var any = responsive.Search();
        return any < 0 ? picked : policy.Pick(responsive) is >= 0 and var better ? better : any;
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
