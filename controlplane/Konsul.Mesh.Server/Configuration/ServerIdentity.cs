using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Features.Agent;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The identity that this server advertises.</summary>
/// <param name="NodeId">Derived from the name, so it survives data loss.</param>
/// <param name="PrimaryDatacenter">The datacenter that owns the root of trust; the local one without federation.</param>
/// <param name="Address">Where others reach this node.</param>
internal sealed record ServerIdentity(
    string NodeName, Guid NodeId, string Datacenter, string PrimaryDatacenter, string Address, string Version)
{
    /// <summary>The metadata key that Consul sets on every node.</summary>
    private const string VersionKey = "consul-version";

    private volatile int _raftPort;
    private volatile int _httpPort;

    /// <summary>Operator-supplied node metadata.</summary>
    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The size of the state that this server can hold.</summary>
    public long Quota { get; init; } = MemoryLimit.MaxQuota;

    /// <summary>Set once the listener is bound.</summary>
    public int RaftPort
    {
        get => _raftPort;
        set => _raftPort = value;
    }

    /// <summary>Set once the listener is bound.</summary>
    public int HttpPort
    {
        get => _httpPort;
        set => _httpPort = value;
    }

    /// <summary>The advertised gRPC address; set once the listener is bound.</summary>
    public string GrpcText { get; set; } = "";

    /// <summary>The port of --wan-addr once it is listened on; 0 without.</summary>
    public int WanPort { get; set; }

    /// <summary>Where gateways reach that port; null without one.</summary>
    public string? WanHost { get; init; }

    /// <summary>Where the HTTP API is, which may be on loopback.</summary>
    public string HttpHost { get => field ?? Address; init; }

    public string HttpText => new HostPort(HttpHost, HttpPort).ToString();

    public string RaftText => new HostPort(Address, RaftPort).ToString();

    /// <summary>Whether a catalog node belongs to a server of this datacenter, running or not.</summary>
    public bool IsServerNode(Node node) => Guid.TryParse(node.Id, out var id) && id == NodeIdOf(Datacenter, node.Name);

    public static ServerIdentity Of(ServerSettings settings)
    {
        return new ServerIdentity(
            settings.NodeName, NodeIdOf(settings.Datacenter, settings.NodeName), settings.Datacenter, settings.PrimaryDatacenter,
            AdvertisedAddress.OfNode(settings), settings.Version)
        {
            HttpHost = settings.Advertise ?? AdvertisedAddress.Of(settings.Http),
            WanHost = settings.Wan is { } wan ? settings.Advertise ?? AdvertisedAddress.Of(wan) : null,
            RaftPort = settings.Raft.Port,
            Quota = settings.Quota,
            Meta = settings.NodeMeta.ContainsKey(VersionKey) ? settings.NodeMeta : settings.NodeMeta.Add(VersionKey, ConsulRelease.Version),
        };
    }

    private static Guid NodeIdOf(string datacenter, string name) =>
        new(SHA256.HashData(Encoding.UTF8.GetBytes($"{datacenter}/{name}")).AsSpan(0, 16));
}
