using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Builds the next <see cref="ClusterModel"/> from the previous one. The unchanged prefix and suffix of the endpoint list are copied as
/// blocks, so only changed endpoints get new state.
/// </summary>
/// <param name="own">Where the proxy runs.</param>
/// <param name="proxy">The proxy's seed for subsetting.</param>
/// <param name="frequency">Timestamps per second.</param>
internal sealed class ClusterModelBuilder(Place own, ulong proxy, RoundRobinCounter turns, long frequency)
{
    /// <summary>Same zone, same region, elsewhere.</summary>
    private const int Distances = 3;

    public Place Own => own;

    public static ClusterModel Empty(Cluster config) => new()
    {
        Config = config,
        Source = [],
        Chosen = [],
        Endpoints = [],
        Loads = [],
        Weights = [],
        Tiers = [new LocalityTier(0, 0, new RandomPolicy(new WeightedRandom([])))],
    };

    /// <param name="make">Creates the state of a new endpoint.</param>
    /// <param name="gone">The states of removed endpoints.</param>
    public ClusterModel Next(
        ClusterModel old, Cluster config, ImmutableArray<Endpoint> source, Func<Endpoint, PeerTarget, EndpointState> make, out IReadOnlyCollection<EndpointState> gone)
    {
        var balancing = config.Balancing;
        var silent = Subset.Of([.. source.Where(e => e.IsSilent)], balancing.SubsetSize, proxy);
        var ready = source.RemoveAll(e => e.IsDirectOnly || e.IsSilent || e.IsForOtherNode(own.Node));

        // A resolver's hash or locality policy overrides what the Service asks for.
        var followsService = own.Node.Length > 0 && balancing.Hash.IsEmpty;
        var affinity = followsService ? ready.Select(e => e.Pod).FirstOrDefault(pod => pod is not null)?.AffinitySeconds ?? 0 : 0;
        var hinted = followsService && !balancing.PreferNear ? TopologyHints.Select(ready, own) : [];
        var others = Subset.Of(hinted.IsEmpty ? ready : [.. ready.Except(hinted)], balancing.SubsetSize, proxy);
        hinted = Subset.Of(hinted, balancing.SubsetSize, proxy);
        var chosen = hinted.AddRange(others).AddRange(silent);
        chosen = balancing.PreferNear ? [.. chosen.OrderBy(own.DistanceTo)] : chosen;
        var (head, tail) = SameEnds(old, config, chosen);
        var endpoints = WithEnds(old.Endpoints, head, tail, chosen.Length);
        var loads = WithEnds(old.Loads, head, tail, chosen.Length);
        var weights = WithEnds(old.Weights, head, tail, chosen.Length);
        var known = old.Endpoints[head..^tail].ToDictionary(e => e.Endpoint.Id, StringComparer.Ordinal);
        for (var i = head; i < chosen.Length - tail; i++)
        {
            var endpoint = chosen[i];
            var target = PeerTarget.Of(config, endpoint);
            if (known.TryGetValue(endpoint.Id, out var state) && state.Target == target)
            {
                known.Remove(endpoint.Id);
                state.Endpoint = endpoint;
            }
            else
            {
                state = make(endpoint, target);
            }

            state.Load.Weight = weights[i] = Math.Max(1, endpoint.Weight);
            (endpoints[i], loads[i]) = (state, state.Load);
        }

        gone = known.Values;
        return new ClusterModel
        {
            Config = config,
            Source = source,
            Chosen = chosen,
            Endpoints = endpoints,
            Silent = silent.IsEmpty ? [] : Array.FindAll(endpoints, e => e.Endpoint.IsSilent),
            Loads = loads,
            Weights = weights,
            Tiers = !hinted.IsEmpty ? [Tier(0, hinted.Length), Tier(hinted.Length, chosen.Length)]
                : balancing.PreferNear ? TiersByDistance(chosen, Tier)
                : IsSameChoice(old, balancing, chosen, head, tail) ? old.Tiers
                : [Tier(0, chosen.Length)],
            Affinity = affinity > 0 ? old.Affinity ?? new SessionAffinity() : null,
            AffinityTimeout = affinity * frequency,
            IsExcluded = !chosen.IsEmpty && chosen.All(e => e.IsExcluded()),
            Hash = balancing.Hash.IsEmpty ? null : new RequestHash(balancing.Hash),
            SlowStart = balancing.SlowStart.TotalSeconds * frequency,
        };

        LocalityTier Tier(int start, int end) => new(
            start, end - start, LoadBalancingPolicies.Create(balancing, loads.AsSpan(start..end), weights.AsSpan(start..end), turns));
    }

    private LocalityTier[] TiersByDistance(ImmutableArray<Endpoint> chosen, Func<int, int, LocalityTier> create)
    {
        var tiers = new LocalityTier[Distances];
        for (int i = 0, start = 0; i < tiers.Length; i++)
        {
            var end = start;
            while (end < chosen.Length && own.DistanceTo(chosen[end]) == i)
            {
                end++;
            }

            tiers[i] = create(start, end);
            start = end;
        }

        return tiers;
    }

    /// <summary>Whether the policies, which depend only on names and weights, can be reused. Hash tables are expensive to build.</summary>
    private static bool IsSameChoice(ClusterModel old, Balancing balancing, ImmutableArray<Endpoint> chosen, int head, int tail)
    {
        if (old.Tiers.Length > 1 || old.Config.Balancing != balancing || old.Chosen.Length != chosen.Length)
        {
            return false;
        }

        for (var i = head; i < chosen.Length - tail; i++)
        {
            if (old.Chosen[i].Id != chosen[i].Id || old.Chosen[i].Weight != chosen[i].Weight)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The lengths of the endpoint list's unchanged prefix and suffix. Connection settings must be unchanged too.</summary>
    private static (int Head, int Tail) SameEnds(ClusterModel old, Cluster config, ImmutableArray<Endpoint> chosen)
    {
        if (old.Config.Sni != config.Sni || old.Config.Identity != config.Identity || old.Config.ConnectTimeout != config.ConnectTimeout
            || old.Config.Outside != config.Outside || old.Config.BackendTls != config.BackendTls)
        {
            return (0, 0);
        }

        var before = old.Chosen.AsSpan();
        var after = chosen.AsSpan();
        var head = 0;
        var most = Math.Min(before.Length, after.Length);
        while (head < most && before[head] == after[head])
        {
            head++;
        }

        var tail = 0;
        while (tail < most - head && before[^(tail + 1)] == after[^(tail + 1)])
        {
            tail++;
        }

        return (head, tail);
    }

    private static T[] WithEnds<T>(T[] old, int head, int tail, int length)
    {
        var next = new T[length];
        old.AsSpan(0, head).CopyTo(next);
        old.AsSpan(old.Length - tail).CopyTo(next.AsSpan(length - tail));
        return next;
    }
}
