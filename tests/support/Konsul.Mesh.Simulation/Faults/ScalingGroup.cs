using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Membership;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Simulation.Faults;

/// <summary>
/// Replaces one server after another, as an autoscaling group does, and leaves the membership to the server's own
/// <see cref="AutopilotPlan"/>. Some servers are only cut off, and ask to join again when they return.
/// </summary>
internal sealed class ScalingGroup(World world)
{
    private readonly ClusterView _cluster = new StateStore().View.Cluster;
    private readonly HashSet<ulong> _admitted = [.. Enumerable.Range(1, world.Plan.Servers).Select(id => (ulong)id)];
    private Tenure? _tenure;

    private long _isolatedUntil;

    public void Start() => world.Scheduler.After(Scheduler.Second, () =>
    {
        if (world.Leader is { } leader)
        {
            RunRound(leader);
        }

        Start();
    });

    private void RunRound(ServerRun leader)
    {
        var members = leader.Log.Driver.Members;
        if (members.Voters.Length < world.Plan.Servers)
        {
            throw world.Fail("size", $"only {string.Join(',', members.Voters)} vote");
        }

        var outsiders = world.Running.Where(r => !members.Voters.Contains(r.Id) && !members.Learners.Contains(r.Id)).ToList();
        if (outsiders.Find(r => !world.Network.IsCut(r.Id, leader.Id)) is { } joining)
        {
            var done = _admitted.Add(joining.Id) ? EventKind.LearnerAdded : EventKind.Readmitted;
            world.Operator.Change(leader, ConfChange.Of(ConfChangeType.AddLearner, joining.Id), m => m.Learners.Contains(joining.Id), done);
            return;
        }

        RunAutopilot(leader);

        // The group knows nothing of Raft, and goes on as soon as every server that it has started votes.
        var allVote = world.Servers.TrueForAll(s => s.IsRetired || members.Voters.Contains(s.Id));
        if (world.HasFaults && allVote && world.Scheduler.Now > _isolatedUntil)
        {
            ReplaceNext(hasDeadVoter: world.Servers.Exists(s => s.IsRetired && members.Voters.Contains(s.Id)));
        }
    }

    private void RunAutopilot(ServerRun leader)
    {
        if (_tenure?.Leader != leader || _tenure.Term != leader.Seen.Term)
        {
            _tenure = new Tenure(leader, leader.Seen.Term, leader.Clock.GetTimestamp(), new ServerHealthEvaluator(() => [], leader.Clock));
        }

        var health = _tenure.Evaluator.Evaluate(leader.Log.Consensus, _cluster);
        var plan = AutopilotPlan.Make(health, _cluster.Autopilot, world.Plan.Servers, leader.Clock.GetElapsedTime(_tenure.Since));
        var (promoted, removed) = (IdOf(plan.Promote), IdOf(plan.Remove));
        ConfChangeStep[] steps = [new(ConfChangeType.AddVoter, promoted), new(ConfChangeType.Remove, removed)];
        var change = new ConfChange { Steps = [.. steps.Where(step => step.NodeId != 0)] };
        if (!change.Steps.IsEmpty)
        {
            var done = promoted == 0 ? EventKind.MemberRemoved : removed == 0 ? EventKind.LearnerPromoted : EventKind.MemberReplaced;
            world.Operator.Change(leader, change, m => !m.IsJoint && !m.Voters.Contains(removed) && !m.Learners.Contains(promoted), done);
        }
    }

    /// <param name="hasDeadVoter">A group that has just stopped one server starts another before it stops the next.</param>
    private void ReplaceNext(bool hasDeadVoter)
    {
        var servers = world.Servers.FindAll(s => !s.IsRetired);
        var hasSurplus = servers.Count > world.Plan.Servers;
        if (!hasSurplus)
        {
            world.StartSoon(world.NewServer(), world.Random.Time(1, 5 * Scheduler.Second));
        }

        var startsReplacementFirst = !hasSurplus && (hasDeadVoter || world.Random.Chance(0.3));
        if (startsReplacementFirst)
        {
            return;
        }

        var victim = world.Random.Of(servers);
        if (!hasSurplus && world.Random.Chance(0.5))
        {
            world.Trace.Note(EventKind.Isolated, victim.Id);
            world.Network.Isolate(victim.Id);
            _isolatedUntil = world.Scheduler.Now + world.Random.Time(5 * Scheduler.Second, 25 * Scheduler.Second);
            world.Scheduler.At(_isolatedUntil, () => world.Network.Reconnect(victim.Id));
            return;
        }

        victim.IsRetired = true;
        if (victim.Run is { } run)
        {
            world.Crash(run, powerCut: true, EventKind.Destroyed);
        }
    }

    private static ulong IdOf(ServerHealth? server) => ServerId.TryParse(server?.Id ?? "", out var id) ? id : 0;

    private sealed record Tenure(ServerRun Leader, ulong Term, long Since, ServerHealthEvaluator Evaluator);
}
