using Konsul.Mesh.Raft.Membership;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;

namespace Konsul.Mesh.Simulation.Faults;

/// <summary>
/// Does what an operator or the autopilot does: adds servers, gives them a vote, removes and replaces them, moves the leadership, and replaces a
/// server whose disk is lost, under a new id.
/// </summary>
internal sealed class Operator(World world)
{
    private const int MostServers = 9;
    private readonly SeededRandom _random = world.Random;

    /// <summary>A membership change has an unknown outcome and may still commit, so no further server may be lost.</summary>
    private bool _isUnsure;
    private TaskCompletionSource? _change;

    public void Start()
    {
        Repeat(world.Plan.ChangeEvery, ChangeMembers);
        Repeat(world.Plan.TransferEvery, Transfer);
        if (!world.Plan.ReplacesServers)
        {
            Repair();
        }
    }

    /// <summary>Proposes a change that others have decided on, unless one is under way.</summary>
    public void Change(ServerRun leader, ConfChange change, Predicate<ConfState> reached, EventKind done)
    {
        if (_change is null)
        {
            Propose(leader, change, reached, done, () => { });
        }
    }

    /// <summary>Whether the cluster keeps its data and its quorum without this server.</summary>
    public bool CanLose(ulong id) =>
        !_isUnsure && _change is null
        && world.Servers.TrueForAll(s => !s.IsLost && !s.IsFlipped)
        && world.Leader is { } leader && leader.Log.Driver.Members is { IsJoint: false, Voters.Length: >= 3 } members
        && members.Voters.Contains(id);

    private void Repeat(int milliseconds, Action act)
    {
        if (milliseconds > 0)
        {
            world.Scheduler.After(_random.Time(1, 3 * milliseconds * Scheduler.Millisecond), () =>
            {
                if (world.HasFaults)
                {
                    act();
                    Repeat(milliseconds, act);
                }
            });
        }
    }

    /// <summary>A lost server is taken out, also when all troubles have ended, and another one comes in.</summary>
    private void Repair() => world.Scheduler.After(_random.Time(50 * Scheduler.Millisecond, 600 * Scheduler.Millisecond), () =>
    {
        if (world.Leader is { } leader && _change is null)
        {
            var members = leader.Log.Driver.Members;
            var lost = world.Servers.Find(s => s.IsLost && (members.Voters.Contains(s.Id) || members.Learners.Contains(s.Id)));
            if (members.IsJoint)
            {
                // It leaves by itself.
            }
            else if (lost is not null)
            {
                Propose(leader, ConfChange.Of(ConfChangeType.Remove, lost.Id), m => !Has(m, lost.Id), EventKind.MemberRemoved, () => { });
            }
            else if (members.Learners.Length > 0)
            {
                Promote(leader, members.Learners[_random.Next(members.Learners.Length)]);
            }
            else if (members.Voters.Length < world.Plan.Servers && world.Servers.Exists(s => s.IsLost))
            {
                Add(leader);
            }
        }

        Repair();
    });

    private void ChangeMembers()
    {
        if (world.Leader is not { } leader || _change is not null)
        {
            return;
        }

        var members = leader.Log.Driver.Members;
        var voters = members.Voters;
        switch (_random.Next(5))
        {
            case 0 or 1 when world.Servers.Count < MostServers && voters.Length + members.Learners.Length < 6:
                Add(leader);
                break;
            case 2 when members.Learners.Length > 0:
                Promote(leader, members.Learners[_random.Next(members.Learners.Length)]);
                break;
            case 3 when voters.Length > 2 || (voters.Length > 1 && _random.Chance(0.3)):
                Remove(leader, voters[_random.Next(voters.Length)]);
                break;
            case 4 when members.Learners.Length > 0 && voters.Length > 1:
                Replace(leader, voters[_random.Next(voters.Length)], members.Learners[0]);
                break;
        }
    }

    private void Add(ServerRun leader)
    {
        var server = world.NewServer();
        world.StartSoon(server, Scheduler.Millisecond);
        Propose(leader, ConfChange.Of(ConfChangeType.AddLearner, server.Id), m => Has(m, server.Id), EventKind.LearnerAdded, () => { });
    }

    private void Promote(ServerRun leader, ulong id) =>
        Propose(leader, ConfChange.Of(ConfChangeType.AddVoter, id), m => m.Voters.Contains(id), EventKind.LearnerPromoted, () => { });

    private void Remove(ServerRun leader, ulong id) =>
        Propose(leader, ConfChange.Of(ConfChangeType.Remove, id), m => !Has(m, id), EventKind.MemberRemoved, () => Retire(leader, id));

    private void Replace(ServerRun leader, ulong old, ulong next)
    {
        var change = new ConfChange { Steps = [new(ConfChangeType.AddVoter, next), new(ConfChangeType.Remove, old)] };
        Propose(leader, change, m => !m.IsJoint && !Has(m, old) && m.Voters.Contains(next), EventKind.MemberReplaced, () =>
            Retire(leader, old));
    }

    /// <summary>
    /// One that was removed goes on running, is shut down, or comes back after that. It must not be shut down before a majority of those that are
    /// left knows: until then they need its vote (etcd #12359).
    /// </summary>
    private void Retire(ServerRun leader, ulong id)
    {
        if (_random.Chance(0.6))
        {
            RetireOnceKnown(id, leader.Log.Consensus.ConfigurationIndex, world.Scheduler.Now + (2 * Scheduler.Second));
        }
    }

    private void RetireOnceKnown(ulong id, ulong index, long until) => world.Scheduler.After(5 * Scheduler.Millisecond, () =>
    {
        var members = world.Running.Where(r => !Has(r.Log.Driver.Members, id)).Select(r => r.Log.Driver.Members).MaxBy(m => m.Voters.Count(IsLeftBy));
        if (members is not null && members.Voters.Count(IsLeftBy) > members.Voters.Length / 2)
        {
            ShutDown(id);
        }
        else if (world.HasFaults && world.Scheduler.Now < until)
        {
            RetireOnceKnown(id, index, until);
        }

        bool IsLeftBy(ulong voter) => world.RunOf(voter) is { } run && !run.Log.Driver.Members.IsJoint && !Has(run.Log.Driver.Members, id)
            && Math.Max(run.Log.Consensus.ConfigurationIndex, run.Storage.Snapshot.Index) >= index;
    });

    private void ShutDown(ulong id)
    {
        var server = world.Servers.Find(s => s.Id == id)!;
        server.IsRetired = true;
        if (server.Run is { } run)
        {
            world.Crash(run, powerCut: false, EventKind.Killed);
        }

        if (_random.Chance(0.4))
        {
            world.Scheduler.After(_random.Time(0, 2 * Scheduler.Second), () =>
            {
                world.Trace.Note(EventKind.RemovedServerReturned, id);
                server.IsRetired = false;
                world.StartSoon(server, 1);
            });
        }
    }

    private void Propose(ServerRun leader, ConfChange change, Predicate<ConfState> reached, EventKind done, Action after)
    {
        var ended = _change = new TaskCompletionSource();
        leader.Log.OnOwner(driver =>
        {
            if (driver.IsLeader && MembershipPolicy.Check(driver.Status(), change) is not null)
            {
                ended.TrySetCanceled();
                return;
            }

            driver.Change(change, reached, ended);
        });
        leader.Turns.Wake();
        Watch(leader, ended, done, after, world.Scheduler.Now + (2 * Scheduler.Second));
    }

    private void Watch(ServerRun leader, TaskCompletionSource ended, EventKind done, Action after, long until) =>
        world.Scheduler.After(5 * Scheduler.Millisecond, () =>
        {
            if (!ended.Task.IsCompleted && !leader.IsDead && world.Scheduler.Now < until)
            {
                Watch(leader, ended, done, after, until);
                return;
            }

            _change = null;
            if (ended.Task.IsCompletedSuccessfully)
            {
                world.Trace.Note(done, leader.Id);
                after();
                return;
            }

            _ = ended.Task.Exception;
            _isUnsure |= !ended.Task.IsCanceled;
            world.Trace.Note(EventKind.ChangeRefused, leader.Id);
        });

    private void Transfer()
    {
        if (world.Leader is not { } leader)
        {
            return;
        }

        var voters = leader.Log.Driver.Members.Voters;
        var target = _random.Chance(0.3) ? 0 : voters[_random.Next(voters.Length)];
        var done = new TaskCompletionSource();
        leader.Log.OnOwner(driver => driver.Transfer(target, done));
        leader.Turns.Wake();
        world.Scheduler.After(Scheduler.Second, () =>
        {
            world.Trace.Note(
                done.Task.IsCompletedSuccessfully ? EventKind.LeadershipTransferred : EventKind.TransferOfLeadershipRefused,
                leader.Id, target);
            _ = done.Task.Exception;
        });
    }

    private static bool Has(ConfState members, ulong id) => members.Voters.Contains(id) || members.Learners.Contains(id);
}
