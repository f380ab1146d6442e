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
    private readonly Dictionary<IPEndPoint, Cluster> _unmeshed = [];
    private readonly DirectInstances _instances;
    private readonly ImmutableDictionary<string, RoutedCluster> _clusters;
    private readonly ILookup<int, DestinationRoute> _destinations;

    private CaptureModel(
        DirectInstances instances, ImmutableDictionary<string, RoutedCluster> clusters, TransparentProxyListener capture) =>
        (_instances, _clusters, _destinations) = (instances, clusters, capture.Destinations.ToLookup(route => route.Destination.Port));

    public bool MeshOnly { get; private init; }

    public bool IsPod { get; private init; }

    /// <summary>Where the proxy runs.</summary>
    public Place? Place { get; private init; }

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

        var model = new CaptureModel(instances, clusters, capture)
        {
            MeshOnly = capture.MeshOnly,
            IsPod = inbound.IsPod,
            Place = inbound.Place,
            Loader = loader,
        };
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
            foreach (var external in ExternalAddressesOf(cluster.ManualPorts.IsEmpty ? null : pod))
            {
                model._external[external] = clusters[name];
            }

            model.AddUnmeshed(cluster);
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

    /// <summary>Whether the destination is the address of a Kubernetes Service's port, which kube-proxy serves too.</summary>
    public bool IsServicePort(IPEndPoint destination) =>
        _ports.ContainsKey(destination) || (_external.TryGetValue(destination, out var service) && Find(destination) == service);

    /// <summary>The cluster whose <see cref="Cluster.UnmeshedPods"/> take what passes through to this destination; null for none.</summary>
    public Cluster? FindUnmeshed(IPEndPoint destination) =>
        _unmeshed.TryGetValue(destination, out var cluster) && Find(destination) is null ? cluster : null;

    public IEnumerable<DestinationRoute> DestinationsOn(int port) => _destinations[port];

    public DestinationRoute? FindDestination(string? host, int port) => DestinationRoute.Find(_destinations[port], host, port);

    /// <summary>Null while the cluster has yet to arrive.</summary>
    public RoutedCluster? ClusterOf(DestinationRoute route) => _clusters.GetValueOrDefault(route.Cluster);

    private static IEnumerable<IPEndPoint> ExternalAddressesOf(PodEndpoint? pod) =>
        (pod?.ExternalAddresses ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(text => IPEndPoint.TryParse(text, out var address) ? address : null).OfType<IPEndPoint>();

    /// <summary>A tenant can claim any external IP, so one never replaces a Service's own address.</summary>
    private void AddUnmeshed(Cluster cluster)
    {
        if (cluster.UnmeshedPods is not { Addresses: [_, ..] addresses, Endpoints: [var first, ..] })
        {
            return;
        }

        foreach (var address in addresses)
        {
            _unmeshed[address] = cluster;
        }

        foreach (var external in ExternalAddressesOf(first.Pod))
        {
            _unmeshed.TryAdd(external, cluster);
        }
    }
}
