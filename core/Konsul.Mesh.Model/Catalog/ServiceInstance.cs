using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.Catalog;

/// <summary>One registered instance of a service (or a sidecar or gateway, by <see cref="Kind"/>). Its key is (Node, Id).</summary>
public sealed record ServiceInstance
{
    public required string Node { get; init; }

    public required string Id { get; init; }

    public required string Name { get; init; }

    /// <summary>Null, and not written, in the default namespace. Otherwise the names and IDs here are qualified with it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Namespace { get; init; }

    /// <summary>The name for lookups and ACL checks; see <see cref="CatalogName.Qualify"/>.</summary>
    [JsonIgnore]
    public string QualifiedName => Namespace is null ? CatalogName.Qualify(null, Name) : Name;

    public ServiceKind Kind { get; init; }

    public ImmutableArray<string> Tags { get; init; } = [];

    /// <summary>Empty means the node's address.</summary>
    public string Address { get; init; } = "";

    /// <summary>0 when the service has no port.</summary>
    public int Port { get; init; }

    public string SocketPath { get; init; } = "";

    public ImmutableSortedDictionary<string, ServiceAddress> TaggedAddresses { get; init; } =
        ImmutableSortedDictionary<string, ServiceAddress>.Empty;

    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public int PassingWeight { get; init; } = 1;

    public int WarningWeight { get; init; } = 1;

    public bool EnableTagOverride { get; init; }

    /// <summary>True when the app speaks mTLS itself (Connect.Native).</summary>
    public bool ConnectNative { get; init; }

    /// <summary>Null if unspecified.</summary>
    public ServiceLocality? Locality { get; init; }

    /// <summary>Set on sidecars and gateways.</summary>
    public ProxyRegistration? Proxy { get; init; }

    /// <summary>Set in the catalog of a peer's services, which is derived and never stored.</summary>
    [JsonIgnore]
    public string? PeerName { get; init; }

    public ulong CreateIndex { get; init; }

    public ulong ModifyIndex { get; init; }

    /// <summary>The weight in a state other than critical.</summary>
    /// <remarks>Up to 0.3.0, servers stored the zeros that Consul's Go client sends for unset weights. A peer's zeros are real.</remarks>
    public int WeightWhen(CheckStatus status)
    {
        var hasUnsetWeights = this is { PassingWeight: 0, WarningWeight: 0, PeerName: null };
        if (hasUnsetWeights)
            return 1;
        return status == CheckStatus.Passing ? PassingWeight : WarningWeight;
    }

    /// <summary>Moves an instance with bare names into a namespace. Upstreams are left as they are.</summary>
    public ServiceInstance InNamespace(string? ns) =>
        CatalogName.Marker(ns) is null ? this : Rename(ns, CatalogName.Stored) with { Namespace = ns };

    /// <summary>The instance as the HTTP API shows it.</summary>
    public ServiceInstance WithBareNames() => Namespace is null ? this : Rename(Namespace, CatalogName.Bare);

    private ServiceInstance Rename(string? ns, Func<string?, string, string> rename) => this with
    {
        Id = rename(ns, Id),
        Name = rename(ns, Name),
        Proxy = Proxy is null ? null : Proxy with
        {
            DestinationServiceName = rename(ns, Proxy.DestinationServiceName),
            DestinationServiceId = rename(ns, Proxy.DestinationServiceId),
        },
    };
}
