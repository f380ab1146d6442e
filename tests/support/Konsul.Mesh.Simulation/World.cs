using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Simulation.Checks;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Faults;
using Konsul.Mesh.Simulation.Servers;
using Konsul.Mesh.Simulation.Traffic;

namespace Konsul.Mesh.Simulation;

/// <summary>A simulated cluster with its clients, network, disks and faults, driven by one seed on one thread.</summary>
internal sealed partial class World
{
    private readonly List<Client> _clients = [];
    private readonly ConfState _founders;
    private ulong _numbers;

    public World(SimulationOptions options)
    {
        Options = options;
        Random = new SeededRandom(options.Seed);
        Plan = options.Plan ?? FaultPlan.Draw(Random.Fork());
        Scheduler = new Scheduler(Random.Fork(), options.MaxSteps);
        Trace = new Trace(Scheduler, options.FullTrace);
        Checker = new Checker(this);
        Network = new Network(this);
        Nemesis = new Nemesis(this);
        Operator = new Operator(this);
        Restores = new DiskRestores(this);
        _founders = new ConfState { Voters = [.. Enumerable.Range(1, Plan.Servers).Select(i => (ulong)i)] };
    }

    public SimulationOptions Options { get; }

    public SeededRandom Random { get; }

    public FaultPlan Plan { get; }

    public Scheduler Scheduler { get; }

    public Trace Trace { get; }

    public Checker Checker { get; }

    public Network Network { get; }

    public Nemesis Nemesis { get; }

    public Operator Operator { get; }

    public DiskRestores Restores { get; }

    /// <summary>The one with the newest term, if several believe that they lead.</summary>
    public ServerRun? Leader => Running.Where(r => r.Log.Driver.IsLeader).MaxBy(r => r.Seen.Term);

    public List<SimulatedServer> Servers { get; } = [];

    public IEnumerable<ServerRun> Running => Servers.Where(s => s.Run is { IsUp: true, IsDead: false }).Select(s => s.Run!);

    public bool HasFaults { get; private set; } = true;

    /// <summary>The slowest acknowledged write, in virtual time.</summary>
    public long LongestWrite { get; set; }

    /// <summary>Set while a checker reads a disk, which must not count as a simulation event.</summary>
    public bool IsInspecting { get; set; }

    /// <summary>A number that no command had before.</summary>
    public ulong NextNumber() => ++_numbers;

    public ServerRun? RunOf(ulong id) => id <= (ulong)Servers.Count && Servers[(int)id - 1].Run is { IsUp: true, IsDead: false } run ? run : null;

    /// <summary>Stops the simulation. Callers also throw the result, but the code under test may swallow it.</summary>
    public ViolationException Fail(string rule, string message)
    {
        var violation = new ViolationException(rule, message);
        Scheduler.Failure ??= violation;
        return violation;
    }

    public SimulatedServer NewServer()
    {
        var rate = 1 + (Plan.Drift * (Random.Next(201) - 100) / 100);
        var server = new SimulatedServer((ulong)Servers.Count + 1, rate);
        Servers.Add(server);
        return server;
    }

    /// <summary>After whatever may have changed a server.</summary>
    public void AfterTurn(ServerRun run, LogLoop loop)
    {
        if (run.IsDead)
        {
            return;
        }

        if (run.Log.Failure is { } failure)
        {
            Stopped(run, failure);
            return;
        }

        Checker.AfterTurn(run, loop);
        PollCalls(run);
        run.Turns.Wake();
    }

    public void PollCalls(ServerRun run)
    {
        for (var i = run.Calls.Count - 1; i >= 0; i--)
        {
            var call = run.Calls[i];
            call.Client.Poll(run, call);
            if (call.IsOver)
            {
                run.Calls.RemoveAt(i);
            }
        }
    }

    /// <summary>A log stops by itself only when its disk has failed, and then its process ends.</summary>
    private void Stopped(ServerRun run, LogStoppedException failure)
    {
        if (!run.HasDiskFailed)
        {
            throw Fail("stopped", $"server {run.Id} stops: {failure}");
        }

        // Complete pending calls before the process exits.
        PollCalls(run);
        Crash(run, powerCut: false, EventKind.ServerStopped);
    }
}
