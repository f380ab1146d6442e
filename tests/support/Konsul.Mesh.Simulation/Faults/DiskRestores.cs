using Konsul.Mesh.Simulation.Disks;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;

namespace Konsul.Mesh.Simulation.Faults;

/// <summary>Puts the disks of followers back to earlier copies, one server at a time.</summary>
/// <remarks>
/// No protocol is safe while such a server takes part in elections without knowing what it has lost. So the simulation keeps it out of
/// them until it knows, or has everything again. From then on, only the code under test protects the committed entries.
/// </remarks>
internal sealed class DiskRestores(World world)
{
    private readonly Dictionary<ulong, FakeDisk> _copies = [];
    private Victim? _victim;
    private bool _isRestoreDue;

    public void Start()
    {
        if (world.Plan.RestoreEvery > 0)
        {
            world.Scheduler.After(world.Random.Time(1, 3 * world.Plan.RestoreEvery * Scheduler.Millisecond), () =>
            {
                if (world.HasFaults)
                {
                    CopyOrRestore();
                    Start();
                }
            });
        }
    }

    /// <summary>Whether the message would let a server vote, or follow a deposed leader, before it knows of its loss.</summary>
    public bool Withholds(Message message)
    {
        if (_victim is not { } victim || (message.To != victim.Id && message.From != victim.Id) || Knows(victim))
        {
            return false;
        }

        var isStale = message.To == victim.Id && message.Term != 0 && message.Term < victim.Term;
        return isStale || message.Type is MessageType.Vote or MessageType.PreVote or MessageType.TimeoutNow;
    }

    /// <summary>The worst time to lose the leader is when the follower has learned of its loss, but has not caught up.</summary>
    public void OnSending(Message message)
    {
        if (message is not { Type: MessageType.HeartbeatResp, Reject: true })
        {
            return;
        }

        world.Trace.Note(EventKind.LossReported, message.From, message.Index);
        if (world.HasFaults && world.Random.Chance(0.5))
        {
            world.Network.Heal();
            Isolate(message.To, world.Random.Time(Scheduler.Millisecond, Scheduler.Second));
        }
    }

    private void CopyOrRestore()
    {
        var isWhole = _victim is null || (Knows(_victim) && world.RunOf(_victim.Id)?.Storage.HardState.CatchUpTo == default(EntryId));
        if (!isWhole || _isRestoreDue || world.Leader is not { } leader)
        {
            return;
        }

        var followers = world.Running.Where(r => r != leader && r.Log.Driver.Leader == leader.Id && r.Seen.Term == leader.Seen.Term)
            .ToList();
        if (followers.Count < 2)
        {
            return;
        }

        var follower = world.Random.Of(followers);
        if (!_copies.Remove(follower.Id, out var copy))
        {
            _copies[follower.Id] = follower.Disk.AfterKill();
            return;
        }

        // With another follower cut off, entries commit that only the leader and this one have.
        Isolate(followers.First(other => other != follower).Id, 150 * Scheduler.Millisecond);
        _isRestoreDue = true;
        world.Scheduler.After(world.Random.Time(1, 30 * Scheduler.Millisecond), () => Restore(follower, copy));
    }

    private void Restore(ServerRun run, FakeDisk copy)
    {
        _isRestoreDue = false;
        var core = run.Log.Driver.Node.Core;
        if (run.IsDead || core.Role != RaftRole.Follower || core.Leader == 0)
        {
            return;
        }

        _victim = new Victim(run.Id, core.Term, core.Log.LastId);
        world.StartSoon(run.Server, world.Random.Time(1, 20 * Scheduler.Millisecond));
        world.Crash(run, powerCut: false, EventKind.DiskRestored);
        run.Server.Disk = copy;
        world.Checker.Restored(run.Id);
    }

    private bool Knows(Victim victim)
    {
        if (!victim.Knows && world.RunOf(victim.Id)?.Storage is { } storage && storage.HardState.Term >= victim.Term)
        {
            storage.TryGetTerm(storage.LastIndex, out var lastTerm);
            var hasEverything = !new EntryId(lastTerm, storage.LastIndex).IsBefore(victim.Last);
            victim.Knows = hasEverything || storage.HardState.CatchUpTo != default;
        }

        return victim.Knows;
    }

    private void Isolate(ulong id, long time)
    {
        world.Network.Isolate(id);
        world.Scheduler.After(time, () => world.Network.Reconnect(id));
    }

    /// <param name="Last">The end of its log before the restore.</param>
    private sealed record Victim(ulong Id, ulong Term, EntryId Last)
    {
        public bool Knows { get; set; }
    }
}
