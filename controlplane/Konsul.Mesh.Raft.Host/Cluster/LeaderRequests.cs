using System.Buffers.Binary;
using System.Text.Json;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers.Calls;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>Runs status queries and membership changes on the leader: locally, or by RPC from a follower.</summary>
internal sealed class LeaderRequests(ClusterNode self, IClusterHost host, TimeProvider time)
{
    public static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan AdminTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public async Task<ConsensusStatus> QueryLeaderAsync(CancellationToken cancellationToken)
    {
        var leader = RequireLeader();
        if (leader == self.NodeId)
        {
            return self.Log.Consensus;
        }

        try
        {
            var answer = await self.Transport.CallAsync(leader, (ushort)CallKind.Status, default, StatusTimeout, cancellationToken);
            return JsonSerializer.Deserialize(answer.Span, BootstrapJson.Default.ConsensusStatus) ?? self.Log.Consensus;
        }
        catch (Exception e) when (e is PeerCallException or JsonException)
        {
            throw new ConsensusRefusedException($"The request to the leader failed: {e.Message}");
        }
    }

    /// <summary>A follower forwards the request to the leader.</summary>
    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken) => OnLeaderAsync(
        CallKind.Transfer, Arguments(target), () => self.Log.TransferLeadershipAsync(target, cancellationToken), cancellationToken);

    /// <summary>Transfers leadership before shutdown. Returns once the new leader is serving or the transfer fails.</summary>
    public async Task HandOverAsync(CancellationToken cancellationToken)
    {
        if (self.Log.Leader != self.NodeId || !self.Log.Consensus.Members.Any(m => m.IsVoter && m.Id != self.NodeId))
        {
            return;
        }

        try
        {
            await self.Log.TransferLeadershipAsync(0, cancellationToken);

            // Clients wait until the new leader responds, and shutdown work would compete with it.
            await self.Log.ReadBarrierAsync(cancellationToken);
        }
        catch (Exception e)
            when (e is ConsensusRefusedException or ProposalRefusedException or LogStoppedException or OperationCanceledException)
        {
            // The transfer failed; the remaining servers will hold an election.
        }
    }

    /// <summary>A follower forwards the request. A leader that is being removed transfers leadership first.</summary>
    public Task RemoveAsync(ulong id, CancellationToken cancellationToken) =>
        OnLeaderAsync(CallKind.Remove, Arguments(id), () => RemoveHereAsync(id, cancellationToken), cancellationToken);

    /// <summary>A follower forwards the request. A leader that is being removed transfers leadership first.</summary>
    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken) =>
        OnLeaderAsync(CallKind.Replace, Arguments(id, with), () => ReplaceHereAsync(id, with, cancellationToken), cancellationToken);

    /// <summary>Permanently removes this server; the caller then stops it. Does nothing if there is no other voter.</summary>
    /// <exception cref="ConsensusRefusedException">There is no leader, or the remaining servers would lack a reachable quorum.</exception>
    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if (!self.Log.Consensus.Members.Any(m => m.IsVoter && m.Id != self.NodeId))
        {
            return;
        }

        try
        {
            await RemoveAsync(self.NodeId, cancellationToken);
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

    public Task RemoveHereAsync(ulong id, CancellationToken cancellationToken) => RunOrHandOverAsync(
        id, CallKind.Remove, Arguments(id), () => self.Log.RemoveAsync(id, cancellationToken), cancellationToken);

    public Task ReplaceHereAsync(ulong id, ulong with, CancellationToken cancellationToken) => RunOrHandOverAsync(
        id, CallKind.Replace, Arguments(id, with), () => self.Log.ReplaceAsync(id, with, cancellationToken), cancellationToken);

    /// <summary>Runs the change locally. If it removes this server and another voter exists, the next leader runs it instead.</summary>
    private async Task RunOrHandOverAsync(
        ulong leaving, CallKind kind, byte[] arguments, Func<Task> here, CancellationToken cancellationToken)
    {
        if (leaving != self.NodeId || !self.Log.Consensus.Members.Any(m => m.IsVoter && m.Id != self.NodeId))
        {
            await here();
            await host.ForgetAsync(leaving, cancellationToken);
            return;
        }

        await self.Log.TransferLeadershipAsync(0, cancellationToken);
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
        var started = time.GetTimestamp();
        while (self.Log.Consensus.Members.Any(m => m.Id == self.NodeId) && !self.Log.Completion.IsCompleted)
        {
            if (time.GetElapsedTime(started) > StatusTimeout)
            {
                return false;
            }

            await Task.Delay(PollInterval, time, cancellationToken);
        }

        return true;
    }

    private ulong RequireLeader() =>
        self.Log.Leader is not 0 and var leader ? leader : throw new ConsensusRefusedException("No cluster leader");

    private async Task OnLeaderAsync(CallKind kind, byte[] arguments, Func<Task> here, CancellationToken cancellationToken)
    {
        var leader = RequireLeader();
        if (leader == self.NodeId)
        {
            await here();
            return;
        }

        try
        {
            await self.Transport.CallAsync(leader, (ushort)kind, arguments, AdminTimeout, cancellationToken);
        }
        catch (PeerCallException e)
        {
            throw new ConsensusRefusedException(e.Message);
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
}
