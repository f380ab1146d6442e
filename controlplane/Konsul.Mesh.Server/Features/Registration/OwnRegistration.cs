using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Registration;

/// <summary>Registers this server's node and liveness check in the catalog at every start.</summary>
internal static class OwnRegistration
{
    /// <summary>The id that Consul's clients look for.</summary>
    public const string SerfHealth = LivenessChecks.NodeCheckId;

    /// <summary>Consul's output text for a live node.</summary>
    public const string Alive = "Agent alive and reachable";

    /// <summary>The ID and name of the service that every server registers, as in Consul.</summary>
    public const string ServiceName = Names.ServerService;

    /// <param name="member">Written in the same entry, so that the server is never a member without its advertised features.</param>
    public static async Task EnsureAsync(
        ReplicatedState state, ServerIdentity identity, ServerMember member, CancellationToken cancellationToken)
    {
        Command[] records = [new RegisterServer { Server = member }, Of(identity), AnnouncedQuotas.Announce(member.Name, identity.Quota)];
        await state.ProposeAsync(new Batch { Commands = [.. records] }, cancellationToken);
        if (!state.View.Catalog.AssignsVirtualAddresses)
            await state.ProposeAsync(new AssignVirtualAddresses(), cancellationToken);
    }

    public static Register Of(ServerIdentity identity)
    {
        var node = new Node
        {
            Id = identity.NodeId.ToString("D"),
            Name = identity.NodeName,
            Address = identity.Address,
            Datacenter = identity.Datacenter,
            Meta = identity.Meta,
            TaggedAddresses = AddressesOf(identity.Address),
        };
        var service = new ServiceInstance { Node = identity.NodeName, Id = ServiceName, Name = ServiceName, Port = identity.RaftPort, Meta = Meta(identity) };
        return new Register { Node = node, Services = [service], Checks = [Liveness(node.Name)] };
    }

    public static HealthCheck Liveness(string node) => new()
    {
        Node = node,
        CheckId = SerfHealth,
        Name = "Serf Health Status",
        Status = CheckStatus.Passing,
        Output = Alive,
    };

    /// <summary>Consul's four tags; there is one network here.</summary>
    public static ImmutableSortedDictionary<string, string> AddressesOf(string host)
    {
        var family = !IPAddress.TryParse(host, out var ip) ? null : ip.AddressFamily == AddressFamily.InterNetwork ? "ipv4" : "ipv6";
        string[] tags = family is null ? ["lan", "wan"] : ["lan", $"lan_{family}", "wan", $"wan_{family}"];
        return tags.ToImmutableSortedDictionary(tag => tag, _ => host, StringComparer.Ordinal);
    }

    private static ImmutableSortedDictionary<string, string> Meta(ServerIdentity identity) => ImmutableSortedDictionary.CreateRange(
        StringComparer.Ordinal,
        [
            new KeyValuePair<string, string>("raft_version", "3"), new("serf_protocol_current", "2"), new("serf_protocol_max", "5"), new("serf_protocol_min", "1"),
            .. AnnouncedFeatures.ToMeta(identity.Version),
            .. WanMeta(identity),
        ]);

    private static IEnumerable<KeyValuePair<string, string>> WanMeta(ServerIdentity identity)
    {
        if (identity.WanPort == 0)
            yield break;
        yield return new(Names.WanPortKey, $"{identity.WanPort}");
        if (identity.WanHost is { } host && host != identity.Address)
            yield return new(Names.WanHostKey, host);
    }
}
