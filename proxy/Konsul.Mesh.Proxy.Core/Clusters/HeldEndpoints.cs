using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>The endpoints of a cluster whose version has not been released, and their share of its calls.</summary>
/// <remarks>
/// They form a cluster of their own, so that they are balanced, ejected and reported apart from the others. Their share has only first
/// attempts, and only for endpoints that are not under suspicion: a retry is there to save the call.
/// </remarks>
/// <param name="Share">In ten-thousandths of the calls.</param>
/// <param name="IsStandby">Whether they have no share, and others are ready.</param>
internal sealed record HeldEndpoints(ClusterState Cluster, int Share, bool IsStandby)
{
    private const int Whole = 10_000;

    /// <summary>Those on trial, or else all held ones, which are then only a last resort.</summary>
    /// <returns>Them as ready endpoints, and their share, which is at most their share of all endpoints unless it was widened.</returns>
    public static (ImmutableArray<Endpoint> Endpoints, int Share) Select(ImmutableArray<Endpoint> all)
    {
        var held = all.Where(endpoint => endpoint is { IsHeld: true, IsDirectOnly: true }).ToList();
        if (held.Count == 0)
        {
            return ([], 0);
        }

        var ready = all.Count(endpoint => endpoint is { IsDirectOnly: false, IsSilent: false });
        var onTrial = held.FindAll(endpoint => endpoint.TrialPercent > 0);
        var chosen = onTrial.Count > 0 ? onTrial : held;
        var share = 0;
        if (onTrial.Count > 0)
        {
            var shareOfEndpoints = Whole * onTrial.Count / (onTrial.Count + ready);
            var granted = onTrial[0].TrialPercent * Whole / 100;
            var isWidened = onTrial[0].TrialPercent > GuardedVersions.MaxTrialPercent;
            share = isWidened ? granted : Math.Min(granted, shareOfEndpoints);
        }

        return ([.. chosen.Select(endpoint => endpoint with { IsDirectOnly = false })], share);
    }

    /// <summary>The configuration of their cluster. It shares the limits of the other, and fails over to nothing.</summary>
    public static Cluster ConfigOf(Cluster config) => config with { Name = $"held@{config.Name}", Failover = [] };

    /// <param name="affinity">For a call that must stay with the same instances as those like it, the hash that they share.</param>
    /// <returns>Null if the call is not in their share, or none of them is fit for it.</returns>
    public EndpointState? PickShare(in Candidates call, ulong? affinity)
    {
        // The balancer uses the hash too, so it is mixed first, by Fibonacci hashing.
        var drawn = affinity is { } hash ? (int)(((hash * 0x9E3779B97F4A7C15) >> 32) % Whole) : call.Random.Next(Whole);
        return drawn < Share ? Cluster.Model.Pick(call with { Pending = Cluster.Circuit.Requests }) : null;
    }

    /// <param name="instead">The best released endpoint, if there is one. It is kept unless a held one is less suspect.</param>
    public EndpointState? PickLastResort(in Candidates call, EndpointState? instead)
    {
        var held = Cluster.Pick(call.Hash, call.Tried, bodyLength: call.IsUnreplayable ? null : 0);
        if (held is null || instead is null)
        {
            return held ?? instead;
        }

        var isRetry = !call.Tried.IsEmpty;
        return held.Health.SuspicionAt(call.Now, isRetry) < instead.Health.SuspicionAt(call.Now, isRetry) ? held : instead;
    }
}
