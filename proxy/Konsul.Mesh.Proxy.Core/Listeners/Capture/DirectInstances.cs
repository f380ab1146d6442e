using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Listeners.Capture;

/// <summary>Gives every instance that captured connections may name directly a cluster of its own, so that all else treats it like a service.</summary>
internal sealed class DirectInstances
{
    private ProxySnapshot _last = ProxySnapshot.Empty;
    private ProxySnapshot _lastWith = ProxySnapshot.Empty;

    public static string NameOf(string cluster, Endpoint endpoint) => $"{endpoint.Id}@{cluster}";

    /// <summary>Unchanged parts stay the same objects.</summary>
    public ProxySnapshot AddTo(ProxySnapshot snapshot)
    {
        if (snapshot.Inbound?.Capture is null)
        {
            return snapshot;
        }

        if (!ReferenceEquals(snapshot.Clusters, _last.Clusters) || !ReferenceEquals(snapshot.Endpoints, _last.Endpoints))
        {
            (_last, _lastWith) = (snapshot, Expand(snapshot));
        }

        return snapshot with { Clusters = _lastWith.Clusters, Endpoints = _lastWith.Endpoints };
    }

    private static ProxySnapshot Expand(ProxySnapshot snapshot)
    {
        var clusters = snapshot.Clusters.ToBuilder();
        var endpoints = snapshot.Endpoints.ToBuilder();
        foreach (var (name, cluster) in snapshot.Clusters.Where(c => c.Value.VirtualAddress is not null))
        {
            foreach (var endpoint in snapshot.Endpoints.GetValueOrDefault(name, []).Where(e => e.DirectPort > 0))
            {
                var own = NameOf(name, endpoint);
                clusters[own] = cluster with { Name = own, VirtualAddress = null, ManualAddresses = [], Failover = [], HealthCheck = null };
                endpoints[own] = [endpoint with { DirectPort = 0 }];
            }
        }

        return snapshot with { Clusters = clusters.ToImmutable(), Endpoints = endpoints.ToImmutable() };
    }
}
