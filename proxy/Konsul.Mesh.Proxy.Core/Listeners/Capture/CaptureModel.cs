using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Capture;

/// <summary>Maps the original destination of a captured connection to a service, or to one instance of it.</summary>
internal sealed class CaptureModel
{
    private readonly Dictionary<IPEndPoint, RoutedCluster> _ports = [];
    private readonly Dictionary<IPAddress, RoutedCluster> _addresses = [];
    private readonly Dictionary<IPEndPoint, RoutedCluster> _external = [];
    private readonly DirectInstances _instances;
    private readonly ImmutableDictionary<string, RoutedCluster> _clusters;
    private readonly ILookup<int, DestinationRoute> _destinations;

    private CaptureModel(
        DirectInstances instances, ImmutableDictionary<string, RoutedCluster> clusters, TransparentProxyListener capture) =>
        (_instances, _clusters, _destinations) = (instances, clusters, capture.Destinations.ToLookup(route => route.Destination.Port));

    public bool MeshOnly { get; private init; }

    public bool IsPod { get; private init; }

    /// <summary>Null if the snapshot has every service.</summary>
    public IServiceLoader? Loader { get; private init; }

    /// <summary>Null where nothing is captured.</summary>
    public static CaptureModel? Of(
        ProxySnapshot snapshot, ImmutableDictionary<string, RoutedCluster> clusters, DirectInstances instances,
        IServiceLoader? loader = null)
    {
        if (snapshot.Inbound is not { Capture: { } capture } inbound)
        {
            return null;
        }

        var model = new CaptureModel(instances, clusters, capture) { MeshOnly = capture.MeshOnly, IsPod = inbound.IsPod, Loader = loader };
        foreach (var (name, cluster) in snapshot.Clusters)
        {
            if (cluster.VirtualAddress is { } address)
            {
                model._addresses[address] = clusters[name];
            }

            foreach (var manual in cluster.ManualAddresses)
            {
                model._addresses[manual] = clusters[name];
            }

            foreach (var port in cluster.ManualPorts)
            {
                model._ports[port] = clusters[name];
            }

            var pod = snapshot.Endpoints.GetValueOrDefault(name, []).FirstOrDefault(e => e is { IsDirectOnly: false, Pod: not null })?.Pod;
            var claimed = pod is null || cluster.ManualPorts.IsEmpty ? "" : pod.ExternalAddresses;
            foreach (var text in claimed.Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (IPEndPoint.TryParse(text, out var external))
                {
                    model._external[external] = clusters[name];
                }
            }
        }

        return model;
    }

    /// <summary>Null for a new connection that passes through, as one does to a port that its pods exclude from the mesh.</summary>
    public RoutedCluster? FindForConnection(IPEndPoint destination)
    {
        var cluster = Find(destination);

        // A virtual IP leads nowhere without the sidecar, and neither do routes and failover.
        var isExcluded = cluster is { Model.IsExcluded: true, Routes: null, Failover: [] } && !_addresses.ContainsKey(destination.Address);
        return isExcluded && !MeshOnly ? null : cluster;
    }

    public RoutedCluster? Find(IPEndPoint destination) =>
        _ports.TryGetValue(destination, out var service) || _addresses.TryGetValue(destination.Address, out service)
            ? service
            : _instances.Find(destination) ?? _external.GetValueOrDefault(destination);

    public IEnumerable<DestinationRoute> DestinationsOn(int port) => _destinations[port];

    public DestinationRoute? FindDestination(string? host, int port) => DestinationRoute.Find(_destinations[port], host, port);

    /// <summary>Null while the cluster has yet to arrive.</summary>
    public RoutedCluster? ClusterOf(DestinationRoute route) => _clusters.GetValueOrDefault(route.Cluster);
}
