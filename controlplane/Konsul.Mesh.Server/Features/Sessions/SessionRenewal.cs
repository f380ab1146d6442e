using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Server.Features.Sessions;

/// <summary>
/// Renews a session by an RPC to the leader, which owns the timer, without a log write. On etcd, renewals go through the log.
/// </summary>
internal sealed class SessionRenewal(ReplicatedState state, DeadlineService deadlines, TimeProvider time)
{
    private const byte Renewed = 1;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryEvery = TimeSpan.FromMilliseconds(100);
    private const int Attempts = 50;

    /// <param name="key">The namespaced session ID.</param>
    /// <exception cref="ApiException">404: there is no such session. 500: timed out waiting for a leader.</exception>
    public async Task RenewAsync(string key, CancellationToken cancellationToken)
    {
        if (state.Consensus is not ClusterNode node)
        {
            await state.ProposeAsync(new RenewSession { Key = key }, cancellationToken);
            return;
        }

        for (var i = 0; i < Attempts; i++)
        {
            var leader = node.Consensus.Leader;
            if (leader == node.NodeId ? deadlines.Renew(key) : leader != 0
                && await RenewOnLeaderAsync(node, leader, key, cancellationToken))
                return;
            await Task.Delay(RetryEvery, time, cancellationToken);
        }

        throw ApiException.NoLeader();
    }

    /// <summary>Handles the renewal RPC.</summary>
    public static ReadOnlyMemory<byte> OnCall(DeadlineService deadlines, ReadOnlyMemory<byte> body) =>
        new[] { deadlines.Renew(Encoding.UTF8.GetString(body.Span)) ? Renewed : (byte)0 };

    private static async Task<bool> RenewOnLeaderAsync(ClusterNode node, ulong leader, string key, CancellationToken cancellationToken)
    {
        try
        {
            var answer = await node.CallAsync(leader, PeerCallKind.RenewSession, Encoding.UTF8.GetBytes(key), CallTimeout, cancellationToken);
            return answer.Length == 1 && answer.Span[0] == Renewed;
        }
        catch (PeerCallException)
        {
            return false;
        }
    }
}
