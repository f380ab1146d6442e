using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Replication;

/// <summary>Calls the other servers over the Raft transport.</summary>
internal sealed class RaftPeers(ReplicatedState state, ClusterNode node) : IServerPeers
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    public bool ServeWhileUnreachable => false;

    public IReadOnlySet<string> Alive(TimeSpan within) => node.Consensus.Members
        .Where(m => m.Id == node.NodeId || m.SinceContact < within)
        .Select(m => state.View.Cluster.Server(ServerId.Format(m.Id))?.Name ?? "")
        .ToHashSet(StringComparer.Ordinal);

    public async Task<IReadOnlyList<(string Server, ReadOnlyMemory<byte> Response)>> CallEachAsync(
        ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) =>
        await Task.WhenAll(node.Consensus.Members.Where(m => m.Id != node.NodeId).Select(async m =>
            (ServerId.Format(m.Id), await CallAsync(node, m.Id, kind, body, cancellationToken))));

    public async Task<ReadOnlyMemory<byte>> CallAsync(
        ServerMember server, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation) =>
        ServerId.TryParse(server.Id, out var id) ? await CallAsync(node, id, kind, body, cancellation) : default;

    /// <returns>Empty when there is no response.</returns>
    public static async Task<ReadOnlyMemory<byte>> CallAsync(
        ClusterNode node, ulong id, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        try
        {
            return await node.CallAsync(id, kind, body, CallTimeout, cancellationToken);
        }
        catch (PeerCallException)
        {
            return default;
        }
    }
}
