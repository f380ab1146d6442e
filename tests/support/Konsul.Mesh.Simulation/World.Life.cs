using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;
using Konsul.Mesh.Simulation.Traffic;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Simulation;

/// <summary>Processes begin and end.</summary>
internal sealed partial class World
{
    private const string Folder = "/data";

    public void StartSoon(SimulatedServer server, long delay)
    {
        if (!server.IsStarting)
        {
            server.IsStarting = true;
            Scheduler.After(delay, () => Start(server));
        }
    }

    /// <summary>Kills a server's process immediately. A power cut also loses unsynced data.</summary>
    public void Crash(ServerRun run, bool powerCut, EventKind why)
    {
        if (run.IsDead)
        {
            return;
        }

        Trace.Note(why, run.Id, powerCut ? 1UL : 0);
        Checker.Ended(run);
        var server = run.Server;
        (run.IsDead, server.Run) = (true, null);
        server.Disk = powerCut ? run.Disk.AfterPowerCut(new System.Random((int)(Random.Next64() & int.MaxValue))) : run.Disk.AfterKill();
        foreach (var call in run.Calls.ToList())
        {
            call.Client.GiveUp(call);
        }

        run.Calls.Clear();
        foreach (var other in Servers.Where(s => s != server))
        {
            // The kernel closes a dead process's connections, but peers are not notified of a power cut.
            Network.Break(server.Id, other.Id, isNoticed: !powerCut && Random.Chance(0.8));
        }

        if (!server.IsRetired)
        {
            StartSoon(server, Random.Time(10 * Scheduler.Millisecond, 1500 * Scheduler.Millisecond));
        }
    }

    /// <summary>Shuts a server down gracefully, or kills it if it is in the middle of a turn.</summary>
    public void Close(ServerRun run)
    {
        run.Log.Close();
        if (run.Turns.Finish())
        {
            Trace.Note(EventKind.Closed, run.Id);
            PollCalls(run);
        }

        Crash(run, powerCut: false, EventKind.Killed);
    }

    private void Start(SimulatedServer server)
    {
        server.IsStarting = false;
        if (server.Run is not null || server.IsLost || server.IsRetired)
        {
            return;
        }

        var run = new ServerRun(this, server);
        (server.Run, server.Runs) = (run, server.Runs + 1);
        Prepare(run);
        try
        {
            Open(run);
        }
        catch (Exception e) when (e is not ViolationException)
        {
            NotStarted(run, e);
            return;
        }

        if (run.IsDead)
        {
            return;
        }

        run.IsUp = true;
        Trace.Note(EventKind.ServerStarted, server.Id, run.Storage.LastIndex, run.Storage.Snapshot.Index);
        Checker.Started(run);
        AfterTurn(run, LogLoop.Owner);
    }

    private void Prepare(ServerRun run)
    {
        if (HasFaults && Plan.CrashInOperationEvery > 0 && Random.Chance(0.15))
        {
            (run.CrashIn, run.CrashIsPowerCut) = (Random.Next(8), Random.Chance(0.5));
        }

        if (HasFaults && Plan.DiskErrorEvery > 0 && Random.Chance(0.1))
        {
            run.ErrorIn = Random.Next(4);
        }

        run.Disk.Capacity = long.MaxValue;
        run.Disk.MaxWrite = Plan.ShortWrites && HasFaults ? Random.Between(1, 700) : int.MaxValue;
        run.Disk.OnOperation = operation => Operate(run, operation);
        run.Disk.OnRead = _ => Read(run);
    }

    private void Open(ServerRun run)
    {
        var salts = Random.Fork();
        var storage = new RaftStorageOptions
        {
            Directory = Folder,
            SegmentBytes = Plan.SegmentBytes,
            MemoryBytes = Plan.MemoryBytes,
            TrailingEntries = Plan.TrailingEntries,
            Rules = Options.HostRules,
            Salts = salts.Next64,
        };
        if (IdentityFile.Read(run.Disk, Folder) is null)
        {
            RaftStorage.Initialize(storage, new RaftIdentity("simulation", run.Id), _founders, run.Clock, run.Disk);
        }

        run.Storage = RaftStorage.Open(storage, run.Clock, NullLogger.Instance, run.Disk);
        if (run.Storage.Repair.TornBytes > 0)
        {
            Trace.Note(EventKind.TornTailCut, run.Id, (ulong)run.Storage.Repair.TornBytes);
        }

        if (run.Storage.Repair.BadSnapshot > 0)
        {
            Trace.Note(EventKind.OlderSnapshotUsed, run.Id, run.Storage.Repair.BadSnapshot);
        }

        var chance = Random.Fork();
        run.Log = ConsensusLog.Start(
            new ConsensusLogOptions { Storage = storage, Snapshots = new SnapshotSchedule { Entries = Plan.SnapshotEvery, Growth = 0 }, Runner = run.Turns, Tune = Tune },
            run.Storage,
            run.Machine,
            new ServerLink(this, run),
            new RandomSource(new RandomJitter(chance), chance.Next64(), (run.Server.Runs << 16) | (uint)run.Id),
            run.Clock,
            NullLogger.Instance);
    }

    private RaftOptions Tune(RaftOptions options)
    {
        options = options with { ElectionTicks = Plan.ElectionTicks, HeartbeatTicks = Plan.HeartbeatTicks, Rules = Options.RaftRules };
        return Plan.TightWindows
            ? options with { MaxSizePerMessage = 200, MaxInflightMessages = 3, MaxInflightBytes = 600, MaxAppliedPerReady = 200, MaxUncommittedBytes = 4000 }
            : options;
    }

    private void NotStarted(ServerRun run, Exception e)
    {
        if (run.IsDead)
        {
            return;
        }

        var server = run.Server;
        if (e is LogDamagedException && server.IsFlipped)
        {
            Trace.Note(EventKind.DamageFound, server.Id);
            Trace.Note(EventKind.Wiped, server.Id);
            (run.IsDead, server.Run, server.IsLost) = (true, null, true);
            return;
        }

        if (!run.HasDiskFailed)
        {
            throw Fail("recovery", $"server {run.Id} does not start: {e}");
        }

        Crash(run, powerCut: false, EventKind.RecoveryFailed);
    }

    /// <summary>Before every operation that changes a disk.</summary>
    private void Operate(ServerRun run, string operation)
    {
        if (run.IsDead)
        {
            throw new SimulatedCrashException();
        }

        if (run.CrashIn >= 0 && run.CrashIn-- == 0)
        {
            Crash(run, run.CrashIsPowerCut, EventKind.CrashInDiskOperation);
            throw new SimulatedCrashException();
        }

        if (run.ErrorIn >= 0 && run.ErrorIn-- == 0)
        {
            Trace.Note(EventKind.DiskError, run.Id);
            run.HasDiskFailed = true;
            throw new IOException("Input/output error", 5);
        }

        if (Plan.ShortWrites && operation == "write")
        {
            Trace.Note(EventKind.ShortWrites, run.Id);
        }

        if (run.IsUp && run.Turns.IsOnDisk && HasFaults && Plan.SlowOperation > 0 && Scheduler.Depth < 4
            && Random.Chance(Plan.SlowOperation))
        {
            run.Turns.Linger(Random.Time(100, 20 * Scheduler.Millisecond));
        }
    }

    private void Read(ServerRun run)
    {
        if (run.IsDead)
        {
            throw new SimulatedCrashException();
        }

        if (!IsInspecting && run.ReadErrorIn >= 0 && run.ReadErrorIn-- == 0)
        {
            Trace.Note(EventKind.ReadError, run.Id);
            run.HasDiskFailed = true;
            throw new IOException("Input/output error", 5);
        }
    }

    private sealed class RandomJitter(SeededRandom random) : IJitter
    {
        public int Next(int limit) => random.Next(limit);
    }
}
