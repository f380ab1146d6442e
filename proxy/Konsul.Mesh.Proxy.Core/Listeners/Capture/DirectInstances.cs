using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Capture;

/// <summary>
/// Gives an instance that captured connections name by its address a cluster of its own. Clusters are created on first use, because a
/// sidecar knows every pod of its namespace and calls few of them.
/// </summary>
internal sealed class DirectInstances(Func<Cluster, ProxySnapshot, RoutedCluster> create)
{
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<IPEndPoint, RoutedCluster> _used = new();
    private ProxySnapshot _snapshot = ProxySnapshot.Empty;
    private Dictionary<IPEndPoint, (Cluster Cluster, Endpoint Endpoint)>? _index;

    public IEnumerable<RoutedCluster> Clusters => _used.Select(u => u.Value);

    public RoutedCluster? Find(IPEndPoint destination)
    {
        if (_used.TryGetValue(destination, out var cluster))
        {
            return cluster;
        }

        lock (_lock)
        {
            if (!_used.TryGetValue(destination, out cluster) && Describe(destination) is var (config, endpoint))
            {
                cluster = create(config, _snapshot);
                cluster.Update(config, [endpoint]);
                _used[destination] = cluster;
            }

            return cluster;
        }
    }

    /// <summary>Updates the clusters in use, and retires those whose instance is gone.</summary>
    public void Publish(ProxySnapshot snapshot)
    {
        lock (_lock)
        {
            (_snapshot, _index) = (snapshot, null);
            foreach (var (destination, cluster) in _used)
            {
                if (Describe(destination) is var (config, endpoint) && config.Name == cluster.Model.Config.Name)
                {
                    cluster.Update(config, [endpoint]);
                }
                else
                {
                    _used.TryRemove(destination, out _);
                    cluster.Retire();
                }
            }
        }
    }

    private (Cluster Config, Endpoint Endpoint)? Describe(IPEndPoint destination)
    {
        if (!(_index ??= Index(_snapshot)).TryGetValue(destination, out var found))
        {
            return null;
        }

        var config = found.Cluster with
        {
            Name = $"{found.Endpoint.Id}@{found.Cluster.Name}",
            VirtualAddress = null,
            ManualAddresses = [],
            ManualPorts = [],
            Failover = [],
            HealthCheck = null,
        };
        return (config, found.Endpoint with { DirectPort = 0, IsDirectOnly = false });
    }

    private static Dictionary<IPEndPoint, (Cluster, Endpoint)> Index(ProxySnapshot snapshot)
    {
        var index = new Dictionary<IPEndPoint, (Cluster Cluster, Endpoint Endpoint)>();
        foreach (var cluster in snapshot.Clusters.Values.Where(c => c.VirtualAddress is not null))
        {
            foreach (var endpoint in snapshot.Endpoints.GetValueOrDefault(cluster.Name, []).Where(e => e.DirectPort > 0))
            {
                Add(endpoint.Address, cluster, endpoint);
                Add(endpoint.SecondaryAddress, cluster, endpoint);
            }
        }

        return index;

        // A ready pod wins over a terminating one whose address it has taken.
        void Add(string address, Cluster cluster, Endpoint endpoint)
        {
            if (IPAddress.TryParse(address, out var ip) && new IPEndPoint(ip, endpoint.DirectPort) is var key
                && (!index.TryGetValue(key, out var other) || (other.Endpoint.IsDirectOnly && !endpoint.IsDirectOnly)))
            {
                index[key] = (cluster, endpoint);
            }
        }
    }
}
