using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>A discovery chain target, which becomes a cluster and its endpoints on the proxy.</summary>
public sealed record ClusterTarget
{
    public required string Service { get; init; }

    public required string Datacenter { get; init; }

    /// <summary>Empty for instances of this mesh.</summary>
    public string Peer { get; init; } = "";

    /// <summary>Which of the service's instances.</summary>
    public ServiceSubset Subset { get; init; } = new();

    /// <summary>Empty for all instances.</summary>
    public string SubsetName { get; init; } = "";

    public ServiceProtocol Protocol { get; init; }

    /// <summary>The mesh gateway mode across datacenters: local, remote, or none (also if empty).</summary>
    public string MeshGateway { get; init; } = "";

    /// <summary>Replaces the mesh's own SNI; null for none.</summary>
    public string? ExternalSni { get; init; }

    public required TimeSpan ConnectTimeout { get; init; }

    /// <summary>Failover cluster names, in priority order.</summary>
    public ImmutableArray<string> Failover { get; init; } = [];

    /// <summary>The virtual IP that maps captured traffic to the service.</summary>
    public IPAddress? VirtualAddress { get; init; }

    /// <summary>Manually assigned virtual IPs.</summary>
    public ImmutableArray<string> ManualAddresses { get; init; } = [];

    /// <summary>False lets connections to the manual addresses that have a port pass through.</summary>
    public bool CapturesPorts { get; init; }

    /// <summary>Where those connections go instead of to kube-proxy; null for nowhere. See <see cref="UnmeshedPods"/>.</summary>
    public IReadOnlyList<Endpoint>? PassthroughPods { get; init; }

    /// <summary>
    /// Set if a gateway's route leads here. The route then grants the gateway the endpoints, including those without a sidecar.
    /// </summary>
    public RouteBackend? Backend { get; init; }

    /// <inheritdoc cref="Model.Snapshots.Cluster.BackendTls"/>
    public OutsideRules? BackendTls { get; init; }

    /// <summary>The caller may not learn its config entries and addresses.</summary>
    public bool IsHidden { get; init; }

    /// <inheritdoc cref="Model.Snapshots.Cluster.AllowsAllRequests"/>
    public bool AllowsAllRequests { get; init; }

    /// <summary>The manual addresses that have a port.</summary>
    public ImmutableArray<IPEndPoint> ManualPorts() => [.. ManualAddresses.Select(IPEndPoint.Parse).Where(address => address.Port > 0)];

    /// <summary>All instances of the service, not some of them.</summary>
    public bool IsWhole => SubsetName.Length == 0;

    /// <summary>Set if the dots in the service's name make it read as another service's subset, like "v1.api" and v1 of "api".</summary>
    public bool IsAmbiguous { get; private init; }

    public string Name => Peer.Length > 0
        ? ResourceNames.ClusterOf(Service, $"peer~{Peer}")
        : ResourceNames.ClusterOf(
            IsAmbiguous ? QualifiedName.Of(QualifiedName.NamespaceOf(Service), QualifiedName.NameOf(Service).Replace('.', '~')) : Service,
            Datacenter, SubsetName);

    /// <summary>The service, with its peer if it has one; see <see cref="PeeredName"/>.</summary>
    public string PeeredService => PeeredName.Of(Service, Peer);

    /// <summary>The key for fetching it from its datacenter.</summary>
    public RemoteService Remote => new(Datacenter, Service, Subset);

    public static ClusterTarget Of(ChainTarget target) => new()
    {
        Service = target.Service,
        Datacenter = target.Datacenter,
        Peer = target.Peer,
        Subset = target.Subset,
        SubsetName = target.ServiceSubset,
        ConnectTimeout = target.ConnectTimeout,
        MeshGateway = target.MeshGatewayMode,
        ExternalSni = target.IsExternal && Names.IsHostName(target.Sni) ? target.Sni : null,
    };

    /// <summary>A local service and each of its subsets, as gateways serve them.</summary>
    internal static IEnumerable<ClusterTarget> AllOf(IConfigEntrySet entries, string service, string datacenter)
    {
        var whole = new ClusterTarget { Service = service, Datacenter = datacenter, ConnectTimeout = TimeSpan.FromSeconds(5) };
        var subsets = entries.Resolver(service)?.Subsets ?? ImmutableSortedDictionary<string, ServiceSubset>.Empty;
        return subsets.Select(s => whole with { SubsetName = s.Key, Subset = s.Value }).Prepend(whole)
            .Select(target => target.Disambiguate(entries));
    }

    /// <summary>Gives the cluster a distinct name if it would share one with another service's subset.</summary>
    public ClusterTarget Disambiguate(IConfigEntrySet entries)
    {
        var prefix = IsWhole ? "" : $"{SubsetName}.";
        var (ns, name) = QualifiedName.Split(Service);
        for (var dot = name.IndexOf('.'); dot >= 0; dot = name.IndexOf('.', dot + 1))
        {
            if (entries.Resolver(QualifiedName.Of(ns, name[(dot + 1)..]))?.Subsets.ContainsKey(prefix + name[..dot]) == true)
            {
                return this with { IsAmbiguous = true };
            }
        }

        return this;
    }

    /// <summary>Other datacenters' and peers' instances are not in this catalog.</summary>
    public bool IsIn(string ownDatacenter) => Peer.Length == 0 && Datacenter == ownDatacenter;
}
