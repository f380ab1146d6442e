using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Bench;

/// <summary>A cluster whose endpoints are never dialed.</summary>
internal sealed class BenchCluster : IIdentitySource
{
    private static readonly TrustDomain Domain = TrustDomain.ForCluster(Guid.Empty);
    private readonly Cluster _config;

    public BenchCluster(BalancingAlgorithm algorithm, int endpoints)
    {
        var identity = new IdentityState(this);
        var metrics = new MeshMetrics(new MetricRegistry(TimeProvider.System));
        var sockets = SocketTransport.Create(null, new BufferBudget(), NullLogger.Instance);
        var dialer = new MeshDialer(sockets, TimeSpan.FromSeconds(1), TimeProvider.System);
        _config = new Cluster
        {
            Name = "api.default.dc1",
            Service = "api",
            Datacenter = "dc1",
            Sni = "api",
            Identity = SpiffeId.ForService(Domain, "default", "dc1", "api"),
            Balancing = new Balancing { Algorithm = algorithm },
        };
        State = new ClusterState(
            _config, "web", dialer, identity, new ProxyEngineOptions(), metrics, TimeProvider.System, SystemRandom.Instance,
            NullLogger.Instance);
        Endpoints = [.. Enumerable.Range(0, endpoints).Select(i => Endpoint(i, 0))];
        Update(Endpoints);
    }

    public event Action<WorkloadIdentity>? Changed
    {
        add { }
        remove { }
    }

    public WorkloadIdentity? Current => null;

    public ClusterState State { get; }

    public ImmutableArray<Endpoint> Endpoints { get; }

    /// <summary>The same instances as the next push would have them: new objects, one of them with another address.</summary>
    public ImmutableArray<Endpoint> Push(int changed, int turn) => [.. Endpoints.Select((_, i) => Endpoint(i, i == changed ? turn : 0))];

    public void Update(ImmutableArray<Endpoint> endpoints) => State.Update(_config, endpoints);

    private static Endpoint Endpoint(int number, int turn) => new($"node-{number:00000}/api-{number}", $"10.{turn % 250}.{number / 250}.{number % 250}", 21000, 1);
}
