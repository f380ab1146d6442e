using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A destination service as a caller's sidecar sees it. Its instances are in <see cref="ProxySnapshot.Endpoints"/> under the same name.</summary>
public sealed record Cluster
{
    /// <summary><c>service.namespace.datacenter</c>.</summary>
    public required string Name { get; init; }

    /// <summary>The qualified name.</summary>
    public required string Service { get; init; }

    public required string Datacenter { get; init; }

    /// <summary>The peering through which it is imported; empty for a service of this mesh.</summary>
    public string Peer { get; init; } = "";

    /// <summary>Server name sent in the handshake.</summary>
    public required string Sni { get; init; }

    /// <summary>The identity that an instance must prove, unless it has <see cref="Endpoint.Identities"/>.</summary>
    public required SpiffeId Identity { get; init; }

    public ServiceProtocol Protocol { get; init; }

    /// <summary>
    /// Its intentions allow every request of this ingress gateway, which may therefore cache its responses. False if unknown. It does not
    /// cover <see cref="Failover"/>.
    /// </summary>
    public bool AllowsAllRequests { get; init; }

    /// <summary>Connection settings for an external service without sidecars; unset otherwise.</summary>
    public OutsideRules? Outside { get; init; }

    /// <summary>TLS from a gateway to the app itself, whether or not that has a sidecar; null for none.</summary>
    public OutsideRules? BackendTls { get; init; }

    /// <summary>On a terminating gateway, the hosts that callers may ask for. Such a cluster has no endpoints.</summary>
    public DestinationModel? Destination { get; init; }

    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    public Balancing Balancing { get; init; } = Balancing.Default;

    public OutlierDetection OutlierDetection { get; init; } = OutlierDetection.Default;

    public CircuitLimits Limits { get; init; } = CircuitLimits.None;

    /// <summary>Null disables active checks, leaving catalog health and outlier detection.</summary>
    public ActiveHealthCheck? HealthCheck { get; init; }

    /// <summary>Clusters to try, in order, while this one has no usable instance. Those missing from the snapshot are skipped.</summary>
    public ImmutableArray<string> Failover { get; init; } = [];

    /// <summary>The address that transparent proxy callers dial, on any port, or null. Set only on the service's entry cluster.</summary>
    public IPAddress? VirtualAddress { get; init; }

    /// <summary>Additional, manually assigned virtual addresses.</summary>
    public ImmutableArray<IPAddress> ManualAddresses { get; init; } = [];

    /// <summary>Addresses that name the service on one port only, such as the cluster IP of a Kubernetes Service.</summary>
    public ImmutableArray<IPEndPoint> ManualPorts { get; init; } = [];

    /// <summary>Null unless its Service has meshed pods, and only pods without a sidecar are ready.</summary>
    public UnmeshedPods? UnmeshedPods { get; init; }

    /// <summary>Empty for none. Names are <c>[instance@][subset.]service.namespace.datacenter</c>; '~' may stand for a dot.</summary>
    public string Subset()
    {
        var (ns, service) = QualifiedName.Split(Service);
        var (name, suffix) = (Name[(Name.LastIndexOf('@') + 1)..], $".{service}.{ns}.{Datacenter}");
        return name.Replace('~', '.').EndsWith(suffix, StringComparison.Ordinal) ? name[..^suffix.Length] : "";
    }
}
