using Konsul.Mesh.Api.Features.Agent;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>Lists members from the replicated state, so all servers agree. Liveness comes from each node's check.</summary>
internal sealed class MemberList(ReplicatedState state, ServerIdentity identity, IRemoteDatacenters remote)
{
    /// <summary>Changes on failover.</summary>
    public string PrimaryDatacenter => remote.PrimaryName ?? identity.Datacenter;

    /// <summary>This server, even before it is registered.</summary>
    public ClusterMember Own => new(
        identity.NodeName, identity.NodeId.ToString("D"), identity.Address, identity.RaftPort, identity.Datacenter, identity.Version,
        MemberStatusCode.Alive, IsAlone: state.View.Cluster.Servers.Count() <= 1);

    public IReadOnlyList<ClusterMember> All()
    {
        var servers = state.View.Cluster.Servers.ToList();
        var others = servers.Where(s => s.Name != identity.NodeName).DistinctBy(s => s.Name).Select(Describe);
        return [.. others.Append(Own).OrderBy(m => m.Name, StringComparer.Ordinal)];
    }

    public IEnumerable<ClusterMember> Agents() =>
        from node in state.View.Catalog.Nodes
        where AgentNodes.Is(node)
        let isFailed = state.View.Catalog.Check(node.Name, OwnRegistration.SerfHealth) is { Status: CheckStatus.Critical }
        select new ClusterMember(
            node.Name, node.Id, node.Address, 0, identity.Datacenter, node.Meta.GetValueOrDefault(AgentNodes.VersionKey, ""),
            isFailed ? MemberStatusCode.Failed : MemberStatusCode.Alive, IsAlone: false)
        { IsServer = false };

    /// <summary>The servers of every datacenter, this one's first.</summary>
    public IEnumerable<ClusterMember> Wan() => All().Concat(remote.Members.Select(found => new ClusterMember(
        found.Member.Name, found.Member.NodeId, found.Member.Address, found.Member.Port, found.Datacenter, found.Member.Version,
        found.Member.IsAlive ? MemberStatusCode.Alive : MemberStatusCode.Failed, IsAlone: false)));

    public IEnumerable<WanMember> ForOtherDatacenters() =>
        All().Select(m => new WanMember(m.Name, m.NodeId, m.Address, m.Port, m.Version, m.Status == MemberStatusCode.Alive));

    private ClusterMember Describe(ServerMember server)
    {
        var (node, alive) = (state.View.Catalog.Node(server.Name), state.View.Catalog.Check(server.Name, OwnRegistration.SerfHealth));
        var (address, port) = HostPort.TryParse(server.RaftAddress, out var raft) ? (raft.Host, raft.Port) : (node?.Address ?? "", 0);
        var isFailed = alive is { Status: CheckStatus.Critical } || SupportedVersions.IsOutdated(server.Version);
        return new ClusterMember(
            server.Name, node?.Id ?? "", address, port, identity.Datacenter, server.Version,
            isFailed ? MemberStatusCode.Failed : MemberStatusCode.Alive, IsAlone: false);
    }
}
