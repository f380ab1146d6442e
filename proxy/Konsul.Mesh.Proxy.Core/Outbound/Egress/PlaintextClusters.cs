using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using HttpProtocol = Microsoft.AspNetCore.Http.HttpProtocol;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>
/// Gives an address of a Kubernetes Service that is outside the mesh a cluster, on first use. Its endpoints are the Service's
/// <see cref="UnmeshedPods"/>, or else the address itself. Thread-safe.
/// </summary>
internal sealed class PlaintextClusters(Func<Cluster, ClusterState> create, TimeProvider time)
{
    /// <summary>A cluster that is unused for so long is retired, unless a longer session affinity depends on it.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<(IPEndPoint Address, ServiceProtocol Protocol), Entry> _entries = [];

    public IEnumerable<ClusterState> Clusters
    {
        get
        {
            lock (_lock)
            {
                return [.. _entries.Values.Select(entry => entry.Cluster)];
            }
        }
    }

    /// <summary>Where to relay a connection that passes through, in order of preference. The last is always the dialed address.</summary>
    public List<IPEndPoint> TargetsOf(CaptureModel capture, IPEndPoint dialed)
    {
        var cluster = capture.FindUnmeshed(dialed) is { } service ? For(capture, dialed, service, ServiceProtocol.Tcp) : null;
        return cluster?.Pick(null, [])?.Target.Address is IPEndPoint pod ? [pod, dialed] : [dialed];
    }

    /// <summary>For a request on a connection whose Service has left the mesh since it was opened.</summary>
    /// <returns>Null unless a new connection would pass through.</returns>
    public ClusterState? Find(ProxyRequest request)
    {
        if (request.Connection is not { DialedService: { } opened, Destination: { } dialed, Listener.Model.Capture: { } capture })
        {
            return null;
        }

        var service = request.Destination.Cluster?.Model.Config ?? capture.FindUnmeshed(dialed) ?? opened with { UnmeshedPods = null };
        var host = ExternalHost.Normalize(HostName.Of(request.Header("Host")));
        var destination = capture.FindDestination(host, dialed.Port)
            ?? capture.FindDestination(ExternalHost.Of(dialed.Address), dialed.Port);
        var protocol = HttpProtocol.IsHttp2(request.Protocol) ? ServiceProtocol.Http2 : ServiceProtocol.Http;
        return capture.MeshOnly || destination is not null ? null : For(capture, dialed, service, protocol);
    }

    /// <summary>For a request that has found no endpoint, because its Service left the mesh just after it was routed.</summary>
    public ClusterState? SuccessorOf(ProxyRequest request) =>
        request.Cluster == request.Destination.Cluster && request.Cluster?.Model.Config.UnmeshedPods is not null ? Find(request) : null;

    /// <summary>The same for a TCP connection. It names no host, so any Destination on its port may be meant.</summary>
    public ClusterState? SuccessorOf(ClusterState cluster, CaptureModel capture, IPEndPoint dialed) =>
        cluster.Model.Config is { UnmeshedPods: not null } service && !capture.MeshOnly && !capture.DestinationsOn(dialed.Port).Any()
            ? For(capture, dialed, service, ServiceProtocol.Tcp)
            : null;

    public void Sweep()
    {
        var now = time.GetTimestamp();
        var idleTimeout = (long)(IdleTimeout.TotalSeconds * time.TimestampFrequency);
        lock (_lock)
        {
            foreach (var (key, entry) in _entries)
            {
                if (now - entry.LastUsed > Math.Max(idleTimeout, entry.Cluster.Model.AffinityTimeout))
                {
                    _entries.Remove(key);
                    entry.Cluster.Retire();
                }
            }
        }
    }

    /// <param name="service">The cluster that the address belongs or belonged to.</param>
    /// <param name="protocol">The client's, which the app gets too.</param>
    private ClusterState For(CaptureModel capture, IPEndPoint dialed, Cluster service, ServiceProtocol protocol)
    {
        lock (_lock)
        {
            if (!_entries.TryGetValue((dialed, protocol), out var entry))
            {
                _entries[(dialed, protocol)] = entry = new Entry(create(ConfigOf(dialed, service, protocol)));
            }

            if (entry.Cluster.Model.Source.IsEmpty || !ReferenceEquals(entry.Pods, service.UnmeshedPods))
            {
                entry.Pods = service.UnmeshedPods;
                entry.Cluster.Update(entry.Cluster.Model.Config, EndpointsOf(dialed, entry.Pods), capture.Place);
            }

            entry.LastUsed = time.GetTimestamp();
            return entry.Cluster;
        }
    }

    private static Cluster ConfigOf(IPEndPoint dialed, Cluster service, ServiceProtocol protocol) => new()
    {
        Name = $"{dialed}/{protocol.ToString().ToLowerInvariant()}@{service.Name}",
        Service = service.Service,
        Datacenter = service.Datacenter,
        Identity = service.Identity,
        Sni = "",
        Protocol = protocol,
        ConnectTimeout = service.ConnectTimeout,
        Balancing = Balancing.Default with { Algorithm = BalancingAlgorithm.RoundRobin },
    };

    private static ImmutableArray<Endpoint> EndpointsOf(IPEndPoint dialed, UnmeshedPods? pods)
    {
        if (pods is null)
        {
            return [new Endpoint($"{dialed}", $"{dialed.Address}", dialed.Port, 1) { IsPlaintext = true }];
        }

        // Like kube-proxy, it keeps to the IP family that the app dialed.
        var isIPv6 = $"{dialed.Address}".Contains(':');
        return
        [
            .. from pod in pods.Endpoints
               let usesSecondary = pod.Address.Contains(':') != isIPv6 && pod.SecondaryAddress.Length > 0
               select pod with { Address = usesSecondary ? pod.SecondaryAddress : pod.Address, IsPlaintext = true },
        ];
    }

    private sealed class Entry(ClusterState cluster)
    {
        public ClusterState Cluster => cluster;

        public UnmeshedPods? Pods { get; set; }

        public long LastUsed { get; set; }
    }
}
