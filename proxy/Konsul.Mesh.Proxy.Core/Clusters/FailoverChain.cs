using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Searches a cluster and then its failover targets, in order. It takes no lock.</summary>
internal static class FailoverChain
{
    /// <summary>Tolerates one degree of suspicion more in each round, so a sound failover target beats a suspect first cluster.</summary>
    public static EndpointState? PickLeastSuspect(ClusterState first, in Candidates request, bool mayPanic, bool isLastResort = false)
    {
        var failover = first.Failover;
        for (var tolerated = Suspicion.Slow; tolerated <= Suspicion.Unreachable; tolerated++)
        {
            for (var i = 0; i <= failover.Length; i++)
            {
                var cluster = i == 0 ? first : failover[i - 1];
                var model = cluster.Model;

                // A first attempt gets this far when all endpoints are out, or on probation and busy.
                var isPanic = (mayPanic && model.Panic)
                    || (isLastResort && model.Config.Balancing.PanicPercent != 0 && (request.Tried.IsEmpty || model.Healthy == 0));
                var from = request with { Tolerated = tolerated, Panic = isPanic, Pending = cluster.Circuit.Requests };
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
        }

        return null;
    }

    public static bool HasUsableEndpoint(ClusterState first, long now) => first.Failover.Prepend(first)
        .SelectMany(cluster => cluster.Model.Loads)
        .Any(load => load.IsEligible(panic: false) && load.SuspicionAt(now, isRetry: true) <= Suspicion.Silent);

    /// <summary>Probes the endpoints that refused connections, unless they are backed off.</summary>
    public static void ProbeRefusing(ClusterState first, PeerCredentials credentials, long now)
    {
        var refusing = first.Failover.Prepend(first)
            .SelectMany(cluster => cluster.Model.Endpoints)
            .Where(endpoint => endpoint.Load.IsRefusing && endpoint.Load.SuspicionAt(now, isRetry: false) < Suspicion.BackedOff);
        foreach (var endpoint in refusing)
        {
            _ = endpoint.ProbeAppAsync(credentials);
        }
    }
}
