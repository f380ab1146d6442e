using System.Buffers.Binary;
using System.Text.Json;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Audit;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Calls;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>Handles handshakes, Raft messages and RPCs from other servers.</summary>
internal sealed class PeerHandler(ClusterNode self, IClusterHost host, PeerDiscovery peers, LeaderRequests requests) : IPeerHandler
{
    public ulong CurrentTerm => self.OpenLog?.Status.Term ?? 0;

    public PeerRefusal Admit(PeerHello peer)
    {
        if (host.IsRemoved(peer.NodeId))
        {
            return PeerRefusal.NodeRemoved;
        }

        if (PeerAddress.TryParse(peer.Facts.RaftAddress, out var address))
        {
            peers.RecordPeer(peer.NodeId, address);
        }

        return PeerRefusal.None;
    }

    public ValueTask OnMessageAsync(Message message, CancellationToken cancellationToken)
    {
        self.OpenLog?.OnMessage(message);
        return ValueTask.CompletedTask;
    }

    public void OnUnreachable(ulong nodeId) => self.OpenLog?.OnUnreachable(nodeId);

    public void OnRefused(PeerRefusal refusal)
    {
        if (refusal == PeerRefusal.NodeRemoved)
        {
            self.OpenLog?.OnRemoved();
        }
    }

    public void OnConnectionLost(ulong nodeId) => self.OpenLog?.OnConnectionLost(nodeId);

    public void OnSnapshotStatus(ulong nodeId, bool succeeded) => self.OpenLog?.OnSnapshotStatus(nodeId, succeeded);

    public async ValueTask<ReadOnlyMemory<byte>> OnCallAsync(PeerCall call, CancellationToken cancellationToken)
    {
        if (call.Kind != (ushort)CallKind.JoinFor)
        {
            return await HandleCallAsync(call, cancellationToken);
        }

        if (self.OpenLog is null || call.Body.Length < 8)
        {
            throw new PeerCallException(PeerCallError.Unavailable, "This server has not joined a cluster yet.");
        }

        await AdmitAsync(BitConverter.ToUInt64(call.Body.Span), call.Body[8..], cancellationToken);
        return default;
    }

    private async ValueTask<ReadOnlyMemory<byte>> HandleCallAsync(PeerCall call, CancellationToken cancellationToken)
    {
        switch ((CallKind)call.Kind)
        {
            case CallKind.Bootstrap:
                return self.BootstrapViewFor(call.From.NodeId).Encode();
            case CallKind.Status when self.OpenLog is { } log:
                return JsonSerializer.SerializeToUtf8Bytes(log.Consensus, BootstrapJson.Default.ConsensusStatus);
            case CallKind.Forward when self.OpenLog is { } log:
                return await log.Forwarder.OnForwardAsync(call.Body, cancellationToken);
            case CallKind.Room when self.OpenLog is { } log:
                return log.Room.OnCall(call.From.NodeId, call.Body);
            case CallKind.Checkpoints when self.OpenLog is { } log:
                return (await ReportOfAsync(log, cancellationToken)).Encode();
            case CallKind.Join when self.OpenLog is not null:
                await AdmitAsync(call, cancellationToken);
                return default;
            case CallKind.Remove when self.OpenLog is not null:
                await RefusableAsync(requests.RemoveHereAsync(Argument(call, 0, 1), cancellationToken));
                return default;
            case CallKind.Replace when self.OpenLog is not null:
                await RefusableAsync(requests.ReplaceHereAsync(Argument(call, 0, 2), Argument(call, 1, 2), cancellationToken));
                return default;
            case CallKind.Transfer when self.OpenLog is { } log:
                await RefusableAsync(log.TransferLeadershipAsync(Argument(call, 0, 1), cancellationToken));
                return default;
            default:
                return call.Kind >= ClusterNode.FirstHostKind
                    ? await host.OnCallAsync(call.From, call.Kind, call.Body, cancellationToken)
                    : throw new PeerCallException(PeerCallError.Unavailable,
                        "This server has not joined a cluster yet, or does not support the request.");
        }
    }

    /// <summary>Handles a join request. A follower forwards it to the leader, one hop at most.</summary>
    private async Task AdmitAsync(PeerCall call, CancellationToken cancellationToken)
    {
        var leader = self.Log.Consensus.Leader;
        if (leader == 0)
        {
            throw new PeerCallException(PeerCallError.Unavailable, "No cluster leader");
        }

        if (leader != self.NodeId)
        {
            var passed = new byte[8 + call.Body.Length];
            BitConverter.TryWriteBytes(passed, call.From.NodeId);
            call.Body.Span.CopyTo(passed.AsSpan(8));
            await self.Transport.CallAsync(leader, (ushort)CallKind.JoinFor, passed, LeaderRequests.AdminTimeout, cancellationToken);
            return;
        }

        await AdmitAsync(call.From.NodeId, call.Body, cancellationToken);
    }

    private async Task AdmitAsync(ulong node, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        try
        {
            var addresses = JsonSerializer.Deserialize(body.Span, BootstrapJson.Default.ServerAddresses)
                ?? throw new PeerCallException(PeerCallError.Failed, "The join request does not identify the server.");
            if (!PeerAddress.TryParse(addresses.Raft, out var address))
            {
                throw new PeerCallException(PeerCallError.Failed, $"Invalid Raft address \"{addresses.Raft}\".");
            }

            await host.AdmitAsync(node, addresses, cancellationToken);
            peers.RecordPeer(node, address);
            await RefusableAsync(self.Log.Membership.AddLearnerAsync(node, cancellationToken));
        }
        catch (JsonException e)
        {
            throw new PeerCallException(PeerCallError.Failed, $"Malformed join request: {e.Message}");
        }
        catch (ConsensusRefusedException e)
        {
            throw new PeerCallException(PeerCallError.Unavailable, e.Message);
        }
    }

    private static ulong Argument(PeerCall call, int at, int of) => call.Body.Length == 8 * of
        ? BinaryPrimitives.ReadUInt64LittleEndian(call.Body.Span[(8 * at)..])
        : throw new PeerCallException(PeerCallError.Failed, "Malformed request: the server IDs are missing.");

    private static async Task<CheckpointReport> ReportOfAsync(ConsensusLog log, CancellationToken cancellationToken)
    {
        try
        {
            return await log.ReportAsync(cancellationToken);
        }
        catch (LogStoppedException e)
        {
            throw new PeerCallException(PeerCallError.Unavailable, e.Message);
        }
    }

    private static async Task RefusableAsync(Task change)
    {
        try
        {
            await change;
        }
        catch (ConsensusRefusedException e)
        {
            throw new PeerCallException(PeerCallError.Unavailable, e.Message);
        }
    }
}
