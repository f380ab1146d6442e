using System.Diagnostics.CodeAnalysis;
using System.Net;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.V3;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Proxy.Xds.Translation;

/// <summary>Translates clusters and their endpoints for one client.</summary>
internal sealed class ClusterTranslator(ProxySnapshot snapshot, Node client, bool reportsLoad)
{
    private const string FailoverPrefix = "failover:";
    private const int EdsType = 3;
    private const int SilentRank = 3;
    private const int HeldRank = 4;

    /// <summary>The name under which routes use a cluster.</summary>
    public static string EntryOf(Cluster cluster) => cluster.Failover.IsEmpty ? cluster.Name : FailoverPrefix + cluster.Name;

    public Cluster? Find(string name) =>
        snapshot.Clusters.GetValueOrDefault(
            name.StartsWith(FailoverPrefix, StringComparison.Ordinal) ? name[FailoverPrefix.Length..] : name);

    /// <summary>An unknown cluster has no endpoints, and accepts no certificate.</summary>
    public V3.Cluster Translate(string name)
    {
        var cluster = Find(name);
        var tls = IsUsable(cluster)
            ? new UpstreamTlsContext { CommonTlsContext = CoreTypes.Tls(cluster.Peer, AcceptedIds(cluster, name)), Sni = cluster.Sni }
            : new UpstreamTlsContext { CommonTlsContext = CoreTypes.Tls(peer: "", ["spiffe://invalid"]) };
        var result = new V3.Cluster
        {
            Name = name,
            TransportSocket = CoreTypes.Socket(tls.Pack(TypeUrls.UpstreamTls)),
            LrsServer = reportsLoad ? new() { Self = new() } : null,

            // Without a threshold gRPC fails the 1,025th concurrent call.
            CircuitBreakers =
                new() { Thresholds = { new Thresholds { MaxRequests = (uint)(cluster?.Limits.MaxConcurrentRequests ?? int.MaxValue) } } },
        };
        if (cluster is null || cluster.Name == name)
        {
            (result.Type, result.EdsClusterConfig) = (EdsType, new() { EdsConfig = CoreTypes.Ads });
            return result;
        }

        var members = new AggregateConfig { Clusters = { cluster.Failover.Prepend(cluster.Name).Distinct() } };
        result.ClusterType = new() { Name = "envoy.clusters.aggregate", TypedConfig = members.Pack(TypeUrls.Aggregate) };
        return result;
    }

    /// <param name="resolve">The addresses of a host, because xDS takes no names.</param>
    public ClusterLoadAssignment Endpoints(string name, Func<string, IPAddress[]> resolve)
    {
        var result = new ClusterLoadAssignment { ClusterName = name };
        var cluster = Find(name);
        if (!IsUsable(cluster))
            return result;
        var place = snapshot.Inbound?.Place ?? Place.Unknown;
        var canFailOver = cluster.Failover.SelectMany(EndpointsOf).Any(e => e is { IsSilent: false, IsDirectOnly: false });
        var targets =
            from endpoint in EndpointsOf(name)
            let isLastResort = endpoint.IsSilent || endpoint.IsHeld
            where (isLastResort ? !canFailOver : !endpoint.IsDirectOnly) && !endpoint.IsForOtherNode(place.Node)
            orderby Rank(endpoint)
            from hop in HopsOf(endpoint)
            from address in resolve(hop.Host)
            select new Target($"{address}", hop.Port, Rank(endpoint), endpoint.Gateways is "" ? endpoint.Weight : 1, endpoint.IsNative);
        foreach (var (priority, level) in targets.DistinctBy(t => $"{t.Address} {t.Port}").GroupBy(t => t.Rank).Index())
        {
            // Round robin ignores the weights of endpoints, but not those of localities. Load is reported by locality too.
            result.Endpoints.Add(level.GroupBy(t => (t.Weight, t.IsNative)).Select(equals => new LocalityLbEndpoints
            {
                Locality = new() { SubZone = LocalityNames.Of(level.Key, equals.Key.Weight, equals.Key.IsNative) },
                Priority = (uint)priority,
                LoadBalancingWeight = (uint)(equals.Key.Weight * equals.Count()),
                LbEndpoints =
                    { equals.Select(t => new LbEndpoint { Endpoint = new() { Address = CoreTypes.AddressOf(t.Address, t.Port) } }) },
            }));
        }

        return result;

        int Rank(Endpoint endpoint) => endpoint switch
        {
            { IsHeld: true } => HeldRank,
            { IsSilent: true } => SilentRank,
            _ => cluster.Balancing.PreferNear ? place.DistanceTo(endpoint) : 0,
        };
    }

    public IEnumerable<string> HostsOf(string cluster) => EndpointsOf(cluster).SelectMany(HopsOf).Select(hop => hop.Host);

    /// <summary>Why this client cannot reach a cluster; null if it can.</summary>
    /// <param name="targets">The names that it has dialed.</param>
    public string? Obstacle(Cluster cluster, IEnumerable<string> targets)
    {
        if (!Bootstrap.HasProvider(client, cluster.Peer))
            return $"The app started before the peering with {cluster.Peer}. Restart it.";
        if (client.IsGoBefore181() && FailoverOf(cluster).Any(other => other.Peer != cluster.Peer))
            return "gRPC for Go cannot fail over between meshes before version 1.81. Upgrade it.";
        if (!EndpointsOf(cluster.Name).Any(e => e.Gateways.Length > 0))
            return null;
        if (client.IsGoBefore181())
            return "gRPC for Go sends no SNI, so a mesh gateway drops it. Use version 1.81 with GRPC_EXPERIMENTAL_XDS_SNI=true.";
        return client.IsNode() && !targets.Contains(cluster.Sni)
            ? $"gRPC for Node sends its target as SNI, so a mesh gateway drops it. Dial xds:///{cluster.Sni}."
            : null;
    }

    private static IEnumerable<(string Host, int Port)> HopsOf(Endpoint endpoint) =>
        endpoint.Gateways is "" ? [(endpoint.Address, endpoint.Port)] : endpoint.Gateways.Split(' ').Select(Endpoint.Split);

    private bool IsUsable([NotNullWhen(true)] Cluster? cluster) => cluster is not null && Bootstrap.HasProvider(client, cluster.Peer);

    private IEnumerable<Endpoint> EndpointsOf(string cluster) => snapshot.Endpoints.GetValueOrDefault(cluster, []);

    private IEnumerable<Cluster> FailoverOf(Cluster cluster) => cluster.Failover.Select(Find).OfType<Cluster>();

    /// <summary>Go up to 1.80 verifies every member of an aggregate cluster by the aggregate's settings. Others ignore those.</summary>
    private IEnumerable<string> AcceptedIds(Cluster cluster, string name)
    {
        var others = name == cluster.Name ? [] : FailoverOf(cluster).Where(other => other.Peer == cluster.Peer);
        return others.Append(cluster).SelectMany(IdsOf).Distinct().Order(StringComparer.Ordinal);
    }

    private IEnumerable<string> IdsOf(Cluster cluster)
    {
        var id = cluster.Identity;
        return EndpointsOf(cluster.Name).SelectMany(e => e.Identities.Split(',')).DefaultIfEmpty("")
            .Select(name => name is "" ? $"{id}" : $"{SpiffeId.ForService(id.TrustDomain, id.Namespace!, id.Datacenter!, name)}");
    }

    private sealed record Target(string Address, int Port, int Rank, int Weight, bool IsNative);
}
