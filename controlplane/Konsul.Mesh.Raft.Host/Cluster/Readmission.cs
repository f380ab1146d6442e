using System.Text.Json;
using Konsul.Mesh.Raft.Host.Consensus;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>
/// Brings back a server that autopilot took for dead and replaced. No leader writes to it any more, so it has to ask. It still has its
/// log and its votes, which makes its ID safe to use again. A server that an operator has removed is refused at the handshake instead.
/// </summary>
internal sealed class Readmission(ClusterNode self, TimeProvider time, ILogger logger)
{
    /// <summary>Longer than an election, and than an operator's removal takes to be recorded.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    private readonly long _started = time.GetTimestamp();

    public bool IsDue => (self.Log.Status.SinceLeaderContact ?? time.GetElapsedTime(_started)) >= Silence;

    /// <summary>Asks to join if this peer is the leader, and does not count this server as a member.</summary>
    public async Task AskAsync(ulong peer, CancellationToken stopping)
    {
        try
        {
            var answer = await self.Transport.CallAsync(peer, (ushort)CallKind.Status, default, LeaderRequests.StatusTimeout, stopping);
            var status = JsonSerializer.Deserialize(answer.Span, BootstrapJson.Default.ConsensusStatus);
            if (status?.Leader != peer || status.Members.Any(member => member.Id == self.NodeId))
            {
                return;
            }

            var addresses = JsonSerializer.SerializeToUtf8Bytes(self.Addresses, BootstrapJson.Default.ServerAddresses);
            await self.Transport.CallAsync(peer, (ushort)CallKind.Join, addresses, LeaderRequests.AdminTimeout, stopping);
            logger.LogWarning("This server was replaced while it was unreachable, and has joined the cluster again");
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            logger.LogDebug("Cannot ask server {Server:x16} about this server's membership: {Reason}", peer, e.Message);
        }
    }
}
