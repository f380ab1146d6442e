using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Creates and maintains the upstream clusters and their connections. A cluster is either named by the snapshot, or created on first use
/// for one instance that the app dials directly, for one host of a Destination, or for a Service that is outside the mesh.
/// </summary>
internal sealed class ClusterModule : IDisposable
{
    private readonly EngineContext _context;
    private readonly PublishedModel _model;
    private readonly IdentityState _identity;
    private readonly GatewayMonitor _meshGateways;
    private readonly RenewalClient _renewals;
    private readonly IDisposable _avoidedMetric;

    public ClusterModule(EngineContext context, PublishedModel model, IdentityState identity, SocketTransport sockets, FileSecrets files)
    {
        _context = context;
        _model = model;
        _identity = identity;
        _meshGateways = new GatewayMonitor(MeshGatewaysInUse, context.Options.TransportTime, context.Random, context.Log);
        Dialer = new MeshDialer(sockets, context.Options.PeerAckTimeout, context.Time, new TlsOrigination(files), _meshGateways)
        {
            SharesTlsContexts = context.Options.SharesTlsContexts,
            TransportTime = context.Options.TransportTime,
            Network = context.Options.Network,
            IsOwnListener = address => PeeringGuard.IsOwnListener(address, model.Listeners),
            Warn = warning => context.Log.LogWarning("{Warning}", warning),
        };
        _renewals = new RenewalClient(Dialer, context.Time, context.Log);
        Compiler = new ClusterCompiler(CreateCluster, new HeldClusters(CreateHeldCluster));
        var room = StateRoom.Of(context.Options.Buffers).Clusters;
        DirectInstances = new DirectInstances(CreateCluster, room);
        DestinationHosts = new DestinationHosts(name => model.Current.Clusters.GetValueOrDefault(name), CreateHostCluster, room);
        Plaintext = new PlaintextClusters(CreatePlaintextCluster, context.Time);
        identity.Changed += RetireStaleLinks;
        _avoidedMetric = context.Metrics.Upstreams.ObserveAvoided(() => FindAvoided().Select(e => (e.Service, e.Id, e.Reason)));
    }

    public MeshDialer Dialer { get; }

    public ClusterCompiler Compiler { get; }

    public DirectInstances DirectInstances { get; }

    public DestinationHosts DestinationHosts { get; }

    public PlaintextClusters Plaintext { get; }

    /// <summary>A limited number of them. Held endpoints are left to their trial.</summary>
    public List<AvoidedEndpoint> FindAvoided()
    {
        var now = _context.Time.GetTimestamp();
        var inUse = _model.Current.Clusters.Values.Where(cluster => cluster.ActiveCircuit is not null);
        var avoided = inUse.SelectMany(cluster => AvoidedEndpoint.In(cluster.Model, now));
        return [.. avoided.DistinctBy(endpoint => (endpoint.Service, endpoint.Datacenter, endpoint.Id)).Take(AvoidanceReason.MaxReported)];
    }

    /// <summary>Whether a peer still knows an open connection by an earlier certificate.</summary>
    public bool HasUnannouncedRenewals => _renewals.HasUnannounced(_identity.Current);

    private IEnumerable<ClusterState> All => _model.Current.Clusters.Values
        .Concat(_model.Current.Clusters.Values.Select(cluster => cluster.Held?.Cluster).OfType<ClusterState>())
        .Concat(DirectInstances.Clusters).Concat(DestinationHosts.Clusters).Concat(Plaintext.Clusters);

    public void Sweep()
    {
        RetireStaleLinks();
        Plaintext.Sweep();
        foreach (var cluster in All)
        {
            cluster.Sweep();
        }
    }

    /// <summary>Closes all connections to endpoints once their last request has ended.</summary>
    public void RetireLinks()
    {
        foreach (var cluster in All)
        {
            cluster.RetireStale(current: null);
        }
    }

    /// <summary>Stops probing mesh gateways. The clusters serve until they are disposed.</summary>
    public void StopProbing() => _meshGateways.Dispose();

    public void Dispose()
    {
        _avoidedMetric.Dispose();
        foreach (var cluster in All)
        {
            cluster.Retire();
        }

        _identity.Changed -= RetireStaleLinks;
    }

    private RoutedCluster CreateCluster(Cluster config, ProxySnapshot snapshot)
    {
        var (options, metrics, time, random, log) = _context;
        var isPod = snapshot.Inbound is { IsPod: true };
        return new RoutedCluster(config, snapshot.Service, Dialer, _identity, options, metrics, time, random, log, deferMetrics: isPod);
    }

    private ClusterState CreateHostCluster(Cluster config, ClusterState destination)
    {
        var (options, metrics, time, random, log) = _context;
        return new ClusterState(config, _model.Snapshot.Service, Dialer, _identity, options, metrics, time, random, log, deferMetrics: true)
        {
            Parent = destination,
        };
    }

    private ClusterState CreateHeldCluster(Cluster config, ClusterState released)
    {
        var (options, metrics, time, random, log) = _context;
        return new ClusterState(config, _model.Snapshot.Service, Dialer, _identity, options, metrics, time, random, log, deferMetrics: true)
        {
            IsHeld = true,
            Parent = released,
            Primary = released,
            Traffic = released.Traffic.ForHeld(),
        };
    }

    private ClusterState CreatePlaintextCluster(Cluster config)
    {
        var (options, metrics, time, random, log) = _context;
        var source = _model.Snapshot.Service;
        return new ClusterState(config, source, Dialer, _identity, options, metrics, time, random, log, deferMetrics: true)
        {
            Traffic = TrafficRecorders.ForCluster(metrics, source, config, mutualTls: false),
        };
    }

    private IEnumerable<(string Gateways, bool IsWaiting)> MeshGatewaysInUse() =>
        from cluster in _model.Current.Clusters.Values
        let endpoints = cluster.Model.Endpoints
        where endpoints is [{ Target.Gateways.Length: > 0 }, ..]
        select (endpoints[0].Target.Gateways, endpoints.Any(e => e.Load.Pending > 0));

    private void RetireStaleLinks()
    {
        foreach (var cluster in All)
        {
            cluster.RetireStale(_identity.Current);
        }

        _renewals.Announce(_identity.Current);
    }
}
