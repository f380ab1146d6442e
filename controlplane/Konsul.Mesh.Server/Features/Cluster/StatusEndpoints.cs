using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary><c>/v1/status/*</c>: the leader and peers. Needs no token, as in Consul.</summary>
internal sealed class StatusEndpoints(
    ReplicatedState state, ServerIdentity identity, StalenessMonitor staleness, Func<CancellationToken, Task<ClusterHealth>> health)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/status/leader") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, LeaderAsync),
        new ApiRoute("/v1/status/peers").Get(RouteRule.Anonymous, PeersAsync),
    ];

    /// <summary>Proxies and load balancers take a leader as proof that this server is usable, so a stale server names none.</summary>
    private Task LeaderAsync(ApiContext context) =>
        context.JsonAsync(w => w.WriteStringValue(staleness.IsCurrent ? LeaderAddress(state, identity) : ""));

    /// <summary>
    /// Empty without a leader. Just after the first start the leader may not have registered its address, and only it knows it.
    /// </summary>
    public static string LeaderAddress(ReplicatedState state, ServerIdentity identity)
    {
        var status = state.Log.Status;
        return state.View.Cluster.Server(status.Leader)?.RaftAddress ?? (status.Role == LogRole.Leader ? identity.RaftText : "");
    }

    private async Task PeersAsync(ApiContext context)
    {
        var peers = state.Consensus is null && state.HasLog
            ? (await health(context.Aborted)).Servers.Where(s => s.SinceContact is not null).Select(s => s.Address)
            : VoterAddresses();
        await context.JsonAsync(w => w.WriteList(peers, static (writer, peer) => writer.WriteStringValue(peer)));
    }

    /// <summary>A single server is the only voter.</summary>
    private IEnumerable<string> VoterAddresses()
    {
        var known = state.Consensus?.Consensus.Members.Where(m => m.IsVoter).Select(m => state.View.Cluster.Server(ServerId.Format(m.Id))?.RaftAddress ?? "")
            .Where(a => a.Length > 0).ToList();
        return known is { Count: > 0 } ? known : [identity.RaftText];
    }
}
