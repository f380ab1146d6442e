using Konsul.Mesh.Raft.Host.Segments;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;

namespace Konsul.Mesh.Simulation.Faults;

/// <summary>Injects the plan's faults, each kind on its own schedule.</summary>
internal sealed class Nemesis(World world)
{
    private const long FreezeTime = 9 * Scheduler.Second;

    /// <summary>The stall limit, and a transfer that may need a second attempt.</summary>
    private const long HandoverLimit = 7 * Scheduler.Second;

    private readonly SeededRandom _random = world.Random;
    private long _frozenUntil;

    public void Start()
    {
        var plan = world.Plan;
        Repeat(plan.PartitionEvery, Partition);
        Repeat(plan.OneWayEvery, CutOneWay);
        Repeat(plan.FlapEvery, Flap);
        Repeat(plan.KillEvery, () => OnRunning(run => world.Crash(run, powerCut: false, EventKind.Killed)));
        Repeat(plan.PowerCutEvery, CutPower);
        Repeat(plan.CloseEvery, () => OnRunning(world.Close));
        Repeat(plan.CrashInOperationEvery, () => OnRunning(ArmCrash));
        Repeat(plan.DiskErrorEvery, () => OnRunning(run => run.ErrorIn = _random.Next(6)));
        Repeat(plan.ReadErrorEvery, () => OnRunning(run => run.ReadErrorIn = _random.Next(3)));
        Repeat(plan.DiskFullEvery, () => OnRunning(FillDisk));
        Repeat(plan.FlipEvery, FlipBit);
        Repeat(plan.PauseEvery, () => OnRunning(Pause));
        Repeat(plan.FreezeEvery, FreezeLeader);
        if (plan.DiskStall > 0 || plan.ApplyStall > 0)
        {
            Repeat(300, Stall);
        }
    }

    private void Repeat(int milliseconds, Action trouble)
    {
        if (milliseconds == 0)
        {
            return;
        }

        world.Scheduler.After(Time(milliseconds), () =>
        {
            if (world.HasFaults)
            {
                trouble();
                Repeat(milliseconds, trouble);
            }
        });
    }

    private long Time(int milliseconds) => _random.Time(1, 3 * milliseconds * Scheduler.Millisecond);

    private void Later(long time, Action work) => world.Scheduler.After(time, () =>
    {
        if (world.HasFaults)
        {
            work();
        }
    });

    private void OnRunning(Action<ServerRun> trouble)
    {
        var running = world.Running.ToList();
        if (running.Count > 0)
        {
            trouble(_random.Of(running));
        }
    }

    private void Partition()
    {
        world.Network.Heal();
        var side = world.Servers.Where(_ => _random.Chance(0.5)).Select(s => s.Id).ToHashSet();
        var isNoticed = _random.Chance(0.3);
        world.Trace.Note(EventKind.Partitioned, 0, (ulong)side.Count, (ulong)world.Servers.Count);
        foreach (var a in side)
        {
            foreach (var b in world.Servers.Where(s => !side.Contains(s.Id)))
            {
                world.Network.Cut(a, b.Id);
                world.Network.Cut(b.Id, a);
                if (isNoticed)
                {
                    world.Network.Break(a, b.Id, isNoticed: true);
                }
            }
        }

        Later(_random.Time(50 * Scheduler.Millisecond, 3 * Scheduler.Second), Heal);
    }

    private void CutOneWay()
    {
        var (from, to) = (_random.Of(world.Servers).Id, _random.Of(world.Servers).Id);
        if (from != to)
        {
            world.Trace.Note(EventKind.OneWayPartitioned, from, to);
            world.Network.Cut(from, to);
            Later(_random.Time(50 * Scheduler.Millisecond, 3 * Scheduler.Second), Heal);
        }
    }

    private void Heal()
    {
        world.Trace.Note(EventKind.Healed, 0);
        world.Network.Heal();
    }

    /// <summary>The connections between two servers end, with what was on its way.</summary>
    private void Flap()
    {
        var (a, b) = (_random.Of(world.Servers).Id, _random.Of(world.Servers).Id);
        if (a != b)
        {
            world.Trace.Note(EventKind.LinkFlapped, a, b);
            world.Network.Break(a, b, isNoticed: true);
        }
    }

    private void CutPower()
    {
        // The servers may share a power supply.
        if (_random.Chance(0.2))
        {
            world.Running.ToList().ForEach(run => world.Crash(run, powerCut: true, EventKind.PowerCut));
        }
        else
        {
            OnRunning(run => world.Crash(run, powerCut: true, EventKind.PowerCut));
        }
    }

    private void ArmCrash(ServerRun run) => (run.CrashIn, run.CrashIsPowerCut) = (_random.Next(12), _random.Chance(0.6));

    private void FillDisk(ServerRun run)
    {
        world.Trace.Note(EventKind.DiskFull, run.Id);
        run.HasBeenFull = true;
        run.Disk.Capacity = run.Disk.Used + _random.Next(3000);
        var full = run.Disk;
        world.Scheduler.After(_random.Time(100 * Scheduler.Millisecond, 3 * Scheduler.Second), () => full.Capacity = long.MaxValue);
    }

    private void Pause(ServerRun run)
    {
        world.Trace.Note(EventKind.Paused, run.Id);
        run.PausedUntil = world.Scheduler.Now + _random.Time(20 * Scheduler.Millisecond, 2 * Scheduler.Second);
        world.Scheduler.At(run.PausedUntil, run.Turns.Wake);
    }

    /// <summary>A server that has been behind the cluster for long must no longer lead, and must know that it is behind.</summary>
    private void FreezeLeader()
    {
        var now = world.Scheduler.Now;
        if (now < _frozenUntil + Scheduler.Second || world.Running.FirstOrDefault(run => run.Log.Driver.IsLeader) is not { } leader)
        {
            return;
        }

        _frozenUntil = now + FreezeTime;
        var freezesDisk = _random.Chance(0.5);
        world.Trace.Note(freezesDisk ? EventKind.DiskStall : EventKind.ApplyStall, leader.Id);
        (leader.DiskStalledUntil, leader.ApplyStalledUntil) = freezesDisk ? (_frozenUntil, 0L) : (0L, _frozenUntil);
        Later(FreezeTime - HandoverLimit - Scheduler.Millisecond, () =>
        {
            var position = leader.Log.Driver.Node.Position;
            if (position.Applied < position.Committed)
            {
                Later(HandoverLimit, () => RequireHandover(leader));
            }
        });
    }

    private void RequireHandover(ServerRun frozen)
    {
        if (frozen.Log.Driver.IsLeader || !frozen.Log.Status.IsBehind)
        {
            throw world.Fail("stall", $"server {frozen.Id} is frozen, but still leads or does not report that it is behind");
        }
    }

    private void Stall() => OnRunning(run =>
    {
        var until = world.Scheduler.Now + _random.Time(20 * Scheduler.Millisecond, 1500 * Scheduler.Millisecond);
        if (_random.Chance(world.Plan.DiskStall * 20))
        {
            world.Trace.Note(EventKind.DiskStall, run.Id);
            run.DiskStalledUntil = until;
        }

        if (_random.Chance(world.Plan.ApplyStall * 20))
        {
            world.Trace.Note(EventKind.ApplyStall, run.Id);
            run.ApplyStalledUntil = until;
        }
    });

    /// <summary>In an older segment or a snapshot of a server that is down. Only when the cluster can do without that server for ever.</summary>
    private void FlipBit()
    {
        var down = world.Servers.Where(s => s is { Run: null, IsLost: false, IsRetired: false, IsFlipped: false }).ToList();
        if (down.Count == 0 || !world.Operator.CanLose(down[0].Id))
        {
            return;
        }

        var server = down[0];
        var segments = server.Disk.Names.Where(n => SegmentFile.TryParse(n, out _)).ToList();
        var names = segments.Take(segments.Count - 1).Concat(server.Disk.Names.Where(n => SnapshotFile.TryParse(n, out _))).ToList();
        if (names.Count == 0)
        {
            return;
        }

        var file = server.Disk[_random.Of(names)];
        if (file.Length > 0)
        {
            var at = _random.Next((int)file.Length);
            file.Flip(at, _random.Next(8));
            server.IsFlipped = true;
            world.Trace.Note(EventKind.BitFlipped, server.Id, (ulong)at);
        }
    }
}
