using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Capture;

/// <summary>
/// Gives an instance that captured connections name by its address a cluster of its own. Clusters are created on first use, because a
/// sidecar knows every pod of its namespace and calls few of them.
/// </summary>
/// <param name="maxListed">Bounds the clusters for registered ports, for an app that does call every pod. The oldest makes room.</param>
internal sealed class DirectInstances(Func<Cluster, ProxySnapshot, RoutedCluster> create, long maxListed = long.MaxValue)
{
    /// <summary>The app chooses these destinations, as in a port scan, so their clusters are bounded.</summary>
    public const int MaxUnlistedPorts = 128;

    /// <summary>In the index, the port that stands for all unlisted ports of a pod.</summary>
    private const int AnyPort = 0;

    private readonly Lock _lock = new();
    private readonly Queue<KeyValuePair<IPEndPoint, RoutedCluster>> _unlisted = new();
    private readonly ConcurrentDictionary<IPEndPoint, RoutedCluster> _used = new();
    private Queue<KeyValuePair<IPEndPoint, RoutedCluster>> _listed = new();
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
                var (byAge, most) = config.Sni == ServiceSni.AnyPod ? (_unlisted, MaxUnlistedPorts) : (_listed, maxListed);
                byAge.Enqueue(new(destination, cluster));
                if (byAge.Count > most && byAge.Dequeue() is var oldest && _used.TryRemove(oldest))
                {
                    oldest.Value.Retire();
                }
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

            _listed = new(_listed.Where(entry => _used.ContainsKey(entry.Key)));
        }
    }

    private (Cluster Config, Endpoint Endpoint)? Describe(IPEndPoint destination)
    {
        if (!(_index ??= Index(_snapshot)).TryGetValue(destination, out var found))
        {
            return _index.TryGetValue(new IPEndPoint(destination.Address, AnyPort), out found)
                ? DescribeUnlisted(found.Cluster, found.Endpoint, destination.Port)
                : null;
        }

        var config = found.Cluster with
        {
            Name = $"{found.Endpoint.Id}@{found.Cluster.Name}",
            VirtualAddress = null,
            ManualAddresses = [],
            ManualPorts = [],
            UnmeshedPods = null,
            Failover = [],
            HealthCheck = null,
        };
        return (config, found.Endpoint with { IsDirectOnly = false });
    }

    private static (Cluster Config, Endpoint Endpoint)? DescribeUnlisted(Cluster service, Endpoint pod, int port)
    {
        if (port == pod.Port || pod.Pod!.Excludes(port))
        {
            return null;
        }

        var config = new Cluster
        {
            Name = $"{pod.Id}:{port}@{service.Name}",
            Service = service.Service,
            Datacenter = service.Datacenter,
            Identity = service.Identity,
            Sni = ServiceSni.AnyPod,
            ConnectTimeout = service.ConnectTimeout,
        };
        return (config, pod with { DirectPort = port, IsDirectOnly = false });
    }

    private static Dictionary<IPEndPoint, (Cluster, Endpoint)> Index(ProxySnapshot snapshot)
    {
        var index = new Dictionary<IPEndPoint, (Cluster Cluster, Endpoint Endpoint)>();
        foreach (var cluster in snapshot.Clusters.Values.Where(c => c.VirtualAddress is not null))
        {
            foreach (var endpoint in snapshot.Endpoints.GetValueOrDefault(cluster.Name, []))
            {
                if (endpoint.DirectPort > 0)
                {
                    Add(endpoint.DirectPort, cluster, endpoint);
                }

                if (endpoint.Pod is { AcceptsAnyPort: true })
                {
                    Add(AnyPort, cluster, endpoint);
                }
            }
        }

        return index;

        void Add(int port, Cluster cluster, Endpoint endpoint)
        {
            foreach (var address in (ReadOnlySpan<string>)[endpoint.Address, endpoint.SecondaryAddress])
            {
                if (IPAddress.TryParse(address, out var ip) && new IPEndPoint(ip, port) is var key
                    && (!index.TryGetValue(key, out var other) || Rank(endpoint, port) > Rank(other.Endpoint, port)))
                {
                    index[key] = (cluster, endpoint);
                }
            }
        }

        // Unlisted ports belong to the pod's own service. A ready pod wins over a terminating one whose address it has taken.
        static int Rank(Endpoint endpoint, int port) =>
            (port == AnyPort && endpoint.Identities.Length == 0 ? 2 : 0) + (endpoint.IsDirectOnly ? 0 : 1);
    }
}
