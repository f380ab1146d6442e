using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Searches a cluster and its failover targets. It takes no lock.</summary>
internal static class FailoverChain
{
    /// <summary>Picks among the endpoints of the best rank, from the first cluster that has one.</summary>
    /// <remarks>The usual rank is tried without a look at every endpoint.</remarks>
    public static EndpointState? Pick(ClusterState first, in Candidates call)
    {
        var tolerated = Rank.Usual;
        while (tolerated.Eligibility != Eligibility.Never)
        {
            if (PickFromFirstCluster(first, call with { Tolerated = tolerated }) is { } endpoint)
            {
                return endpoint;
            }

            // Ranks change meanwhile. Each round tolerates more, so that the search ends.
            var best = BestRank(first, call);
            tolerated = best.IsWorseThan(tolerated) ? best : tolerated.Next;
        }

        return null;
    }

    public static bool HasUsableEndpoint(ClusterState first, long now) => first.Failover.Prepend(first)
        .SelectMany(cluster => cluster.Model.Loads)
        .Any(load => load.Health.IsEligible && load.Health.SuspicionAt(now, isRetry: true) <= Suspicion.Silent);

    /// <summary>Probes the endpoints that refused connections, unless they are backed off.</summary>
    public static void ProbeRefusing(ClusterState first, PeerCredentials credentials, long now)
    {
        var refusing = first.Failover.Prepend(first)
            .SelectMany(cluster => cluster.Model.Endpoints)
            .Where(endpoint => endpoint.Health.IsRefusing && endpoint.Health.SuspicionAt(now, isRetry: false) < Suspicion.BackedOff);
        foreach (var endpoint in refusing)
        {
            _ = endpoint.ProbeAppAsync(credentials);
        }
    }

    private static EndpointState? PickFromFirstCluster(ClusterState first, in Candidates call)
    {
        var failover = first.Failover;
        for (var i = 0; i <= failover.Length; i++)
        {
            var cluster = i == 0 ? first : failover[i - 1];
            var model = cluster.Model;
            var from = call with { Excluded = ExcludedOf(model, failover.Length > 0, call), Pending = cluster.Circuit.Requests };
            if (model.Pick(from) is not { } endpoint)
            {
                continue;
            }

            if (i > 0 && cluster.Primary != first)
            {
                cluster.Primary = first;
            }

            return endpoint;
        }

        return null;
    }

    private static Rank BestRank(ClusterState first, in Candidates call)
    {
        var failover = first.Failover;
        var best = new Rank(Eligibility.Never, Suspicion.None);
        for (var i = 0; i <= failover.Length; i++)
        {
            var model = (i == 0 ? first : failover[i - 1]).Model;
            best = (call with { Loads = model.Loads, Excluded = ExcludedOf(model, failover.Length > 0, call) }).BestRank(best);
        }

        return best.Suspicion == Suspicion.None ? best with { Suspicion = Suspicion.Slow } : best;
    }

    private static Eligibility ExcludedOf(ClusterModel model, bool hasFailover, in Candidates call)
    {
        if (model.Panic)
        {
            return hasFailover ? Eligibility.LastResort : Eligibility.Eligible;
        }

        // A first attempt needs a last resort when all endpoints are out, or on probation and busy.
        var mayPanic = model.Config.Balancing.PanicPercent != 0 && (call.Tried.IsEmpty || model.Healthy == 0);
        return mayPanic ? Eligibility.LastResort : Eligibility.Never;
    }
}
