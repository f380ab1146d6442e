using System.Buffers.Binary;
using System.Text.Json;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Calls;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>RPCs between servers.</summary>
public sealed partial class ClusterNode : IConsensus
{
    /// <summary>The first RPC kind reserved for the host.</summary>
    public const ushort FirstHostKind = 100;

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan AdminTimeout = TimeSpan.FromSeconds(15);

    public ConsensusStatus Consensus => Log.Consensus;

    public async Task<ConsensusStatus> QueryLeaderAsync(CancellationToken cancellationToken = default)
    {
        var leader = RequireLeader();
        if (leader == NodeId)
        {
            return Log.Consensus;
        }

        try
        {
            var answer = await _transport.CallAsync(leader, (ushort)CallKind.Status, default, StatusTimeout, cancellationToken);
            return JsonSerializer.Deserialize(answer.Span, BootstrapJson.Default.ConsensusStatus) ?? Log.Consensus;
        }
        catch (Exception e) when (e is PeerCallException or JsonException)
        {
            throw new ConsensusRefusedException($"The request to the leader failed: {e.Message}");
        }
    }

    /// <summary>A follower forwards the request to the leader.</summary>
    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken = default) =>
        OnLeaderAsync(CallKind.Transfer, Arguments(target), () => Log.TransferLeadershipAsync(target, cancellationToken), cancellationToken);

    /// <summary>Transfers leadership before shutdown. Returns once the new leader is serving or the transfer fails.</summary>
    public async Task HandOverAsync(CancellationToken cancellationToken)
    {
        if (Log.Leader != NodeId || !Log.Consensus.Members.Any(m => m.IsVoter && m.Id != NodeId))
        {
            return;
        }

        try
        {
            await Log.TransferLeadershipAsync(0, cancellationToken);

            // Clients wait until the new leader responds, and shutdown work would compete with it.
            await Log.ReadBarrierAsync(cancellationToken);
        }
        catch (Exception e) when (e is ConsensusRefusedException or ProposalRefusedException or LogStoppedException or OperationCanceledException)
        {
            // The transfer failed; the remaining servers will hold an election.
        }
    }

    /// <summary>A follower forwards the request. A leader that is being removed transfers leadership first.</summary>
    public Task RemoveAsync(ulong id, CancellationToken cancellationToken = default) =>
        OnLeaderAsync(CallKind.Remove, Arguments(id), () => RemoveHereAsync(id, cancellationToken), cancellationToken);

    /// <summary>A follower forwards the request. A leader that is being removed transfers leadership first.</summary>
    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken = default) =>
        OnLeaderAsync(CallKind.Replace, Arguments(id, with), () => ReplaceHereAsync(id, with, cancellationToken), cancellationToken);

    /// <summary>Permanently removes this server; the caller then stops it. Does nothing if there is no other voter.</summary>
    /// <exception cref="ConsensusRefusedException">There is no leader, or the remaining servers would lack a reachable quorum.</exception>
    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if (!Log.Consensus.Members.Any(m => m.IsVoter && m.Id != NodeId))
        {
            return;
        }

        try
        {
            await RemoveAsync(NodeId, cancellationToken);
        }
        catch (Exception e) when (e is ConsensusRefusedException or LogStoppedException)
        {
            // Peers disconnect from a removed server, so the response may be lost.
            if (!await HasLeftAsync(cancellationToken))
            {
                throw;
            }
        }
    }

    /// <summary>Promotes a learner to voter. Leader only.</summary>
    public Task PromoteAsync(ulong id, CancellationToken cancellationToken = default) => Log.PromoteAsync(id, cancellationToken);

    private Task RemoveHereAsync(ulong id, CancellationToken cancellationToken) => RunOrHandOverAsync(
        id, CallKind.Remove, Arguments(id), () => Log.RemoveAsync(id, cancellationToken), cancellationToken);

    private Task ReplaceHereAsync(ulong id, ulong with, CancellationToken cancellationToken) => RunOrHandOverAsync(
        id, CallKind.Replace, Arguments(id, with), () => Log.ReplaceAsync(id, with, cancellationToken), cancellationToken);

    /// <summary>Runs the change locally. If it removes this server and another voter exists, the next leader runs it instead.</summary>
    private async Task RunOrHandOverAsync(
        ulong leaving, CallKind kind, byte[] arguments, Func<Task> here, CancellationToken cancellationToken)
    {
        if (leaving != NodeId || !Log.Consensus.Members.Any(m => m.IsVoter && m.Id != NodeId))
        {
            await here();
            await _host.ForgetAsync(leaving, cancellationToken);
            return;
        }

        await Log.TransferLeadershipAsync(0, cancellationToken);
        try
        {
            await OnLeaderAsync(kind, arguments, static () => throw new ConsensusRefusedException(
                "Leadership changed during the request; try again."), cancellationToken);
        }
        catch (ConsensusRefusedException)
        {
            // Peers disconnect from a removed server, so the response may be lost.
            if (!await HasLeftAsync(cancellationToken))
            {
                throw;
            }
        }
    }

    private async Task<bool> HasLeftAsync(CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        while (Log.Consensus.Members.Any(m => m.Id == NodeId) && !Log.Completion.IsCompleted)
        {
            if (_time.GetElapsedTime(started) > StatusTimeout)
            {
                return false;
            }

            await Task.Delay(PollInterval, _time, cancellationToken);
        }

        return true;
    }

    private ulong RequireLeader() => Log.Leader is not 0 and var leader ? leader : throw new ConsensusRefusedException("No cluster leader");

    private async Task OnLeaderAsync(CallKind kind, byte[] arguments, Func<Task> here, CancellationToken cancellationToken)
    {
        var leader = RequireLeader();
        if (leader == NodeId)
        {
            await here();
            return;
        }

        try
        {
            await _transport.CallAsync(leader, (ushort)kind, arguments, AdminTimeout, cancellationToken);
        }
        catch (PeerCallException e)
        {
            throw new ConsensusRefusedException(e.Message);
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> HandleCallAsync(PeerCall call, CancellationToken cancellationToken)
    {
        switch ((CallKind)call.Kind)
        {
            case CallKind.Bootstrap:
                return (_log is null
                    ? _bootstrap?.Own ?? new BootstrapView()
                    : (_bootstrapView ?? new BootstrapView()) with { AskerHasEntered = _host.HasEntered(call.From.NodeId) }).Encode();
            case CallKind.Status when _log is { } log:
                return JsonSerializer.SerializeToUtf8Bytes(log.Consensus, BootstrapJson.Default.ConsensusStatus);
            case CallKind.Forward when _log is { } log:
                return await log.OnForwardAsync(call.Body, cancellationToken);
            case CallKind.Checkpoints when _log is { } log:
                return (await ReportOfAsync(log, cancellationToken)).Encode();
            case CallKind.Join when _log is not null:
                await AdmitAsync(call, cancellationToken);
                return default;
            case CallKind.Remove when _log is not null:
                await RefusableAsync(RemoveHereAsync(Argument(call, 0, 1), cancellationToken));
                return default;
            case CallKind.Replace when _log is not null:
                await RefusableAsync(ReplaceHereAsync(Argument(call, 0, 2), Argument(call, 1, 2), cancellationToken));
                return default;
            case CallKind.Transfer when _log is { } log:
                await RefusableAsync(log.TransferLeadershipAsync(Argument(call, 0, 1), cancellationToken));
                return default;
            default:
                return call.Kind >= FirstHostKind
                    ? await _host.OnCallAsync(call.From, call.Kind, call.Body, cancellationToken)
                    : throw new PeerCallException(PeerCallError.Unavailable,
                        "This server has not joined a cluster yet, or does not support the request.");
        }
    }

    /// <summary>Handles a join request. A follower forwards it to the leader, one hop at most.</summary>
    private async Task AdmitAsync(PeerCall call, CancellationToken cancellationToken)
    {
        var leader = Log.Consensus.Leader;
        if (leader == 0)
        {
            throw new PeerCallException(PeerCallError.Unavailable, "No cluster leader");
        }

        if (leader != NodeId)
        {
            var passed = new byte[8 + call.Body.Length];
            BitConverter.TryWriteBytes(passed, call.From.NodeId);
            call.Body.Span.CopyTo(passed.AsSpan(8));
            await _transport.CallAsync(leader, (ushort)CallKind.JoinFor, passed, AdminTimeout, cancellationToken);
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

            await _host.AdmitAsync(node, addresses, cancellationToken);
            RecordPeer(node, address);
            await RefusableAsync(Log.AddLearnerAsync(node, cancellationToken));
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

    private static byte[] Arguments(params ReadOnlySpan<ulong> ids)
    {
        var bytes = new byte[8 * ids.Length];
        for (var i = 0; i < ids.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8 * i), ids[i]);
        }

        return bytes;
    }

    private static ulong Argument(PeerCall call, int at, int of) => call.Body.Length == 8 * of
        ? BinaryPrimitives.ReadUInt64LittleEndian(call.Body.Span[(8 * at)..])
        : throw new PeerCallException(PeerCallError.Failed, "Malformed request: the server IDs are missing.");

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

    private sealed class Handler(ClusterNode node) : IPeerHandler
    {
        public ulong CurrentTerm => node._log?.Status.Term ?? 0;

        public PeerRefusal Admit(PeerHello peer)
        {
            if (node._host.IsRemoved(peer.NodeId))
            {
                return PeerRefusal.NodeRemoved;
            }

            if (PeerAddress.TryParse(peer.Facts.RaftAddress, out var address))
            {
                node.RecordPeer(peer.NodeId, address);
            }

            return PeerRefusal.None;
        }

        public ValueTask OnMessageAsync(Message message, CancellationToken cancellationToken)
        {
            node._log?.OnMessage(message);
            return ValueTask.CompletedTask;
        }

        public void OnUnreachable(ulong nodeId) => node._log?.OnUnreachable(nodeId);

        public void OnRefused(PeerRefusal refusal)
        {
            if (refusal == PeerRefusal.NodeRemoved)
            {
                node._log?.OnRemoved();
            }
        }

        public void OnConnectionLost(ulong nodeId) => node._log?.OnConnectionLost(nodeId);

        public void OnSnapshotStatus(ulong nodeId, bool succeeded) => node._log?.OnSnapshotStatus(nodeId, succeeded);

        public async ValueTask<ReadOnlyMemory<byte>> OnCallAsync(PeerCall call, CancellationToken cancellationToken)
        {
            if (call.Kind != (ushort)CallKind.JoinFor)
            {
                return await node.HandleCallAsync(call, cancellationToken);
            }

            if (node._log is null || call.Body.Length < 8)
            {
                throw new PeerCallException(PeerCallError.Unavailable, "This server has not joined a cluster yet.");
            }

            await node.AdmitAsync(BitConverter.ToUInt64(call.Body.Span), call.Body[8..], cancellationToken);
            return default;
        }
    }
}
