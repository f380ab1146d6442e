using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>Carries out the <see cref="AutopilotPlan"/> on the leader, and keeps the list of servers in step with Raft's.</summary>
internal sealed class RaftAutopilot(
    ReplicatedState state, ClusterNode node, ServerHealthEvaluator evaluator, TimeProvider time, ILogger log)
{
    private readonly LeaderTenure _tenure = new(state, time);
    private readonly IntendedSize _size = new(node.ExpectedVoters, time);
    private volatile ClusterHealth? _lastHealth;

    /// <summary>The Raft members, and the former ones that are still listed. Followers watch this too, as they may lead later.</summary>
    private HashSet<string> _knownMembers = [];

    /// <summary>The former members that were still listed in the last round.</summary>
    private HashSet<string> _strays = [];

    /// <summary>The latest evaluation; null unless this server is the leader.</summary>
    public ClusterHealth? LastHealth => _lastHealth;

    public async Task RunRoundAsync(CancellationToken stopping)
    {
        var intendedVoters = _size.Observe(node.Voters);
        var members = node.Consensus.Members.Select(member => ServerId.Format(member.Id)).ToList();
        var stillListed = _knownMembers.Intersect(AnnouncedFeatures.Members(state.View).Select(server => server.Id));
        _knownMembers = [.. members, .. stillListed];
        if (_tenure.Elapsed() is not { } tenure)
        {
            (_lastHealth, _strays) = (null, []);
            return;
        }

        var cluster = state.View.Cluster;
        var health = _lastHealth = evaluator.Evaluate(node.Consensus, cluster);
        await ForgetStraysAsync(members, stopping);
        await ChangeAsync(AutopilotPlan.Make(health, cluster.Autopilot, intendedVoters, tenure), stopping);
    }

    private async Task ChangeAsync(AutopilotPlan plan, CancellationToken stopping)
    {
        switch (plan)
        {
            case ({ } learner, { } dead):
                log.LogWarning(
                    "Autopilot is replacing dead server {Server} ({Name}) with {Learner} ({LearnerName})",
                    dead.Id, dead.Name, learner.Id, learner.Name);
                await node.Log.ReplaceAsync(NodeOf(dead), NodeOf(learner), stopping);
                await state.ProposeAsync(Retirement.Of(state.View, dead.Id), stopping);
                break;
            case (null, { } dead):
                log.LogWarning("Autopilot is removing dead server {Server} ({Name})", dead.Id, dead.Name);
                await node.Log.RemoveAsync(NodeOf(dead), stopping);
                await state.ProposeAsync(Retirement.Of(state.View, dead.Id), stopping);
                break;
            case ({ } learner, null):
                log.LogInformation("Autopilot is promoting server {Server} ({Name}) to voter", learner.Id, learner.Name);
                await node.PromoteAsync(NodeOf(learner), stopping);
                break;
        }
    }

    /// <summary>
    /// Finishes removals that a change of leader has cut short. Raft's status can lag behind a server that has just joined, so a server
    /// must be missing from it twice.
    /// </summary>
    private async Task ForgetStraysAsync(List<string> members, CancellationToken stopping)
    {
        var earlier = _strays;
        _strays = [.. _knownMembers.Except(members)];
        foreach (var id in _strays.Intersect(earlier))
        {
            await state.ProposeAsync(Retirement.Of(state.View, id), stopping);
        }
    }

    private static ulong NodeOf(ServerHealth server) => ServerId.TryParse(server.Id, out var id) ? id : 0;
}
