using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Cluster;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>
/// Removes this server permanently: it drains as on SIGTERM, then leaves the cluster. Preconditions are checked before anything changes. A
/// single server, or one on etcd, just shuts down.
/// </summary>
internal sealed class GracefulLeave(ReplicatedState state, Drain drain, TimeSpan drainTimeout, TimeProvider time, ILogger log)
{
    /// <summary>A server does not count toward the quorum after this long without contact.</summary>
    private static readonly TimeSpan InContact = TimeSpan.FromSeconds(1);

    /// <summary>Allows for a brief loss of contact with a busy server or a newly elected leader.</summary>
    private static readonly TimeSpan PreconditionTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryEvery = TimeSpan.FromMilliseconds(100);
    private volatile bool _isRequested;

    public bool IsRequested => _isRequested;

    /// <summary>Returns once the leave has started. The process exits shortly afterwards.</summary>
    /// <exception cref="ApiException">There is no leader, or the others would lose quorum. Nothing has changed.</exception>
    public async Task RequestAsync(CancellationToken cancellationToken)
    {
        var asked = time.GetTimestamp();
        while (state.Consensus is { } consensus && await WhyNotAsync(consensus, cancellationToken) is { } reason)
        {
            if (time.GetElapsedTime(asked) >= PreconditionTimeout)
                throw ApiException.Failed($"This server cannot leave: {reason}");
            await Task.Delay(RetryEvery, time, cancellationToken);
        }

        _isRequested = true;
        _ = drain.StartAsync(drainTimeout);
    }

    /// <summary>
    /// Removes this server after leadership has moved. Transient failures are retried until the timeout. A final failure is logged, and the
    /// process still exits.
    /// </summary>
    public async Task LeaveAsync(ClusterNode node, CancellationToken forced)
    {
        var refusal = "timed out";
        try
        {
            while (true)
            {
                try
                {
                    await node.LeaveAsync(forced);
                    log.LogInformation("This server has left the cluster; its data directory can be deleted");
                    return;
                }
                catch (ConsensusRefusedException e)
                {
                    refusal = e.Message;
                }

                await Task.Delay(RetryEvery, time, forced);
            }
        }
        catch (Exception e) when (e is LogStoppedException or OperationCanceledException)
        {
            log.LogWarning(
                "Shutting down without leaving the cluster; remove this server with \"konsulctl raft remove-peer\": {Reason}", refusal);
        }
    }

    private static async Task<string?> WhyNotAsync(IConsensus consensus, CancellationToken cancellationToken)
    {
        if (!consensus.Consensus.Members.Any(m => m.Id != consensus.Consensus.Self))
            return null;
        try
        {
            var status = await consensus.QueryLeaderAsync(cancellationToken);
            var rest = status.Members.Where(m => m.IsVoter && m.Id != consensus.Consensus.Self).ToList();
            var there = rest.Count(m => m.IsLeader || m.SinceContact < InContact);
            return rest.Count == 0 ? "there is no other voter"
                : there <= rest.Count / 2 ? $"only {there} of the {rest.Count} remaining voters are reachable"
                : null;
        }
        catch (ConsensusRefusedException e)
        {
            return e.Message;
        }
    }
}
