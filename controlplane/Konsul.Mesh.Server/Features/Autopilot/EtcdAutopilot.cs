using Konsul.Mesh.Api.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>
/// With the log in etcd no server votes, but a dead one would stay listed and keep the cluster unhealthy. So a server that joins under a
/// new name retires one that was dead at that time, and remains so.
/// </summary>
/// <param name="present">Returns the servers that have a live lease.</param>
internal sealed class EtcdAutopilot(
    ReplicatedState state, Func<CancellationToken, Task<IReadOnlySet<string>>> present, TimeProvider time, ILogger log)
{
    /// <summary>A dead server's lease lasts for up to 5 s.</summary>
    private static readonly TimeSpan LeaseExpiry = TimeSpan.FromSeconds(6);

    private long? _joinedAt;

    /// <summary>The servers that this one may have replaced; null until their leases have had time to expire.</summary>
    private HashSet<string>? _absent;

    public void OnJoinedAsNew() => _joinedAt = time.GetTimestamp();

    public async Task RunRoundAsync(CancellationToken stopping)
    {
        if (_joinedAt is not { } joinedAt || time.GetElapsedTime(joinedAt) < LeaseExpiry)
        {
            return;
        }

        var alive = await present(stopping);
        var cluster = state.View.Cluster;
        var absentNow = cluster.Servers.Select(server => server.Id).Except(alive);
        _absent = [.. _absent?.Intersect(absentNow) ?? absentNow];
        if (time.GetElapsedTime(joinedAt) < AutopilotPlan.DeadAfter)
        {
            return;
        }

        if (cluster.Autopilot.CleanupDeadServers && cluster.Servers.Count() > cluster.Autopilot.MinQuorum && _absent.Min() is { } dead)
        {
            log.LogWarning("Autopilot is removing dead server {Server}, which this one replaces", dead);
            await state.ProposeAsync(Retirement.Of(state.View, dead), stopping);
        }

        _joinedAt = null;
    }
}
