using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Bench.Control;

/// <summary>Three servers with ACLs and simulated sidecars: idle cost, propagation of changes, and the loss of a server.</summary>
internal sealed class FleetFigures(PartRun run, KonsulCluster cluster, SimulatedMesh mesh, Fleet fleet, CancellationToken cancel)
{
    private const int ManyServices = 5000;

    private static readonly int[] Servers = [.. Enumerable.Range(0, IStoreCluster.Servers)];
    private static readonly string Popular = ResourceNames.ClusterOf(SimulatedMesh.QualifiedNameOf(SimulatedMesh.Popular), "dc1");

    private static readonly TimeSpan LongestReportPeriod = TimeSpan.FromSeconds(20);

    /// <summary>Twice the report interval.</summary>
    private static readonly TimeSpan IdleWindow = TimeSpan.FromSeconds(10);

    /// <summary>Lets the acknowledgments of a change arrive, so that they count toward its CPU time.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Slow changes are repeated fewer times than asked for.</summary>
    private static readonly TimeSpan TimePerKind = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    private readonly List<FigureRow> _rows = [];
    private Usage _idle;
    private long _firstTerm;
    private bool _hasExtraInstance;
    private int _changes;

    public static Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel) =>
        RunAsync(run, run.Options.Sidecars.Large, 0, figures => figures.MeasureFleetAsync(), cancel);

    /// <summary>The start of a fleet and its idle cost. With another build, each runs in turn, and the last row compares them.</summary>
    public static async Task<IReadOnlyList<FigureRow>> RunSubscribeAsync(PartRun run, CancellationToken cancel)
    {
        List<double> idleCosts = [];
        var rows = await MeasureAsync(run.Options.KonsulBin, "now");
        if (run.Options.Before.Length == 0)
            return rows;

        var earlier = await MeasureAsync(run.Options.Before, "before");
        var ratio = new FigureRow("idle CPU per sidecar, against before", "", Spread.Of([idleCosts[0] / idleCosts[1]]), null);
        return [.. rows, .. earlier.Select(row => row with { Name = $"before: {row.Name}" }), ratio];

        Task<IReadOnlyList<FigureRow>> MeasureAsync(string bin, string name)
        {
            var own = run with { Options = run.Options with { KonsulBin = bin }, Folder = Path.Combine(run.Folder, name) };
            return RunAsync(own, run.Options.Sidecars.Large, 0, async figures =>
            {
                await figures.MeasureStartAsync();
                await Task.Delay(LongestReportPeriod, run.Time, cancel);
                idleCosts.Add(await figures.MeasureIdleAsync());
            }, cancel);
        }
    }

    public static Task<IReadOnlyList<FigureRow>> RunNewServiceAsync(PartRun run, CancellationToken cancel) =>
        RunAsync(run, run.Options.Sidecars.Small, ManyServices, figures => figures.MeasureNewServiceAsync(), cancel);

    /// <param name="minServices">Reached by adding services of two instances, without simulated sidecars.</param>
    private static async Task<IReadOnlyList<FigureRow>> RunAsync(
        PartRun run, int sidecars, int minServices, Func<FleetFigures, Task> measure, CancellationToken cancel)
    {
        var (folder, started) = (Path.Combine(run.Folder, "cluster"), run.Time.GetTimestamp());
        using var mesh = new SimulatedMesh(Math.Max(1, sidecars / SimulatedMesh.InstancesPerService));
        await using var cluster = await KonsulCluster.StartAsync(
            run.Options.KonsulBin, folder, new RequestFiles(folder), run.Time, cancel,
            flags: ["--acl-enabled", "--initial-management-token", mesh.ManagementToken, "--csr-max-per-second", "0"]);
        mesh.Api = cluster.Api(await cluster.LeaderAsync(cancel));
        await mesh.CreateAsync(cancel);
        await mesh.RegisterAsync(Enumerable.Range(0, minServices).Skip(mesh.Services), 2, cancel);

        var firstTerm = await ReadTermAsync(cluster, mesh, cancel);
        using var timers = new CoarseTimeProvider();
        await using var fleet = new Fleet(timers);
        var roots = RootsFile.Parse(await Pairs.Http.Client.GetStringAsync(new Uri(mesh.Api, "connect/ca/roots?pem=true"), cancel));
        await fleet.StartAsync(mesh, [.. Servers.Select(s => new HostPort("127.0.0.1", cluster.GrpcPort(s)))], roots, run.Output, cancel);
        await run.Output.WriteLineAsync(
            $"{fleet.Sidecars.Count} sidecars started in {run.Time.GetElapsedTime(started).TotalSeconds:0} s", cancel);

        var figures = new FleetFigures(run, cluster, mesh, fleet, cancel) { _firstTerm = firstTerm };
        await figures.UntilAllAsync("report", s => s.IsReporting);
        await measure(figures);
        return fleet.Sidecars.Any(s => s.State.Rejected > 0) ? throw new BenchException("a sidecar rejected an update") : figures._rows;
    }

    /// <summary>The highest Raft term of any server. Each election raises it.</summary>
    private static async Task<long> ReadTermAsync(KonsulCluster cluster, SimulatedMesh mesh, CancellationToken cancel) =>
        (await Task.WhenAll(Servers.Select(server => mesh.ReadGaugeAsync(cluster.Api(server), "konsul_raft_term", cancel)))).Max();

    private async Task MeasureStartAsync()
    {
        Add("after they subscribed, all have a change within", "s", [(await ToggleEndpointAsync()).TotalSeconds]);
        Add("elections until then", "", [await ReadTermAsync(cluster, mesh, cancel) - _firstTerm], "0");
        Add("streams that ended or were refused until then", "", [fleet.Disconnects]);
    }

    /// <returns>The servers' CPU time per sidecar and second, in microseconds.</returns>
    private async Task<double> MeasureIdleAsync()
    {
        _idle = await UsageOfAsync(() => Task.Delay(2 * LongestReportPeriod, run.Time, cancel));
        var perSidecar = _idle.Servers.TotalMicroseconds / _idle.Elapsed.TotalSeconds / fleet.Sidecars.Count;
        Add("idle, CPU of all servers", "cores", [_idle.Servers / _idle.Elapsed]);
        Add("idle, CPU of all servers per sidecar and second", "µs", [perSidecar], "< 50 µs");
        Add("idle, CPU of the simulator", "cores", [_idle.Simulator / _idle.Elapsed]);
        return perSidecar;
    }

    private async Task MeasureFleetAsync()
    {
        await MeasureStartAsync();
        await ToggleIntentionAsync();
        await WarmUpAsync();
        await MeasureIdleAsync();
        Add("private memory of a server", "MB", Servers.Select(s => ProcStat.PrivateBytes(cluster.Process(s).Id) / 1e6));
        var disconnects = fleet.Disconnects;
        await MeasureAsync("an endpoint that all call", ToggleEndpointAsync);
        await MeasureAsync("an intention for all", ToggleIntentionAsync);
        await MeasureAsync("a router that all use", ChangeRouterAsync);
        Add("streams that ended during the changes", "", [fleet.Disconnects - disconnects], "0");
        await KillLeaderAsync();
    }

    /// <summary>Windows with one new service alternate with idle ones, because the idle cost is larger and drifts.</summary>
    private async Task MeasureNewServiceAsync()
    {
        for (var i = 0; i < run.Options.Changes; i++)
            await AddServiceAsync();
        await WarmUpAsync();
        List<Usage> rounds = [];
        while (rounds.Count < run.Options.Changes)
        {
            _idle = await UsageOfAsync(() => Task.Delay(IdleWindow / 2, run.Time, cancel));
            rounds.Add(Net(await UsageOfAsync(() => Task.WhenAll(AddServiceAsync(), Task.Delay(IdleWindow / 2, run.Time, cancel)))));
        }

        var (name, sidecars) = ($"a new service among {ManyServices}", fleet.Sidecars.Count);
        Add($"{name}: CPU of all servers per sidecar", "ms", rounds.Select(r => r.Servers.TotalMilliseconds / sidecars), "< 0.2 ms");
        Add($"{name}: CPU of the simulator per sidecar", "ms", rounds.Select(r => r.Simulator.TotalMilliseconds / sidecars));
    }

    /// <summary>Waits, for up to a minute, while the runtimes are recompiling hot methods.</summary>
    private async Task WarmUpAsync()
    {
        int[] processes = [Environment.ProcessId, .. Servers.Select(s => cluster.Process(s).Id)];
        var started = run.Time.GetTimestamp();
        do
            await Task.Delay(IdleWindow, run.Time, cancel);
        while (run.Time.GetElapsedTime(started) < Deadline && await JitActivity.IsBusyAsync(processes, run.Time, cancel));
        await run.Output.WriteLineAsync($"warmed up for {run.Time.GetElapsedTime(started).TotalSeconds:0} s");
    }

    private async Task MeasureAsync(string name, Func<Task<TimeSpan>> change)
    {
        List<TimeSpan> times = [];
        var usage = Net(await UsageOfAsync(async () =>
        {
            var started = run.Time.GetTimestamp();
            while (times.Count < run.Options.Changes && run.Time.GetElapsedTime(started) < TimePerKind)
            {
                times.Add(await change());
                await Task.Delay(Pause, run.Time, cancel);
            }
        }));
        Add($"{name}: write to last sidecar", "ms", times.Select(t => t.TotalMilliseconds), "< 2,000 ms");
        Add($"{name}: CPU of all servers", "ms", [usage.Servers.TotalMilliseconds / times.Count]);
        Add($"{name}: CPU of the simulator", "ms", [usage.Simulator.TotalMilliseconds / times.Count]);
    }

    private Task<TimeSpan> ToggleEndpointAsync() =>
        ToggleEndpointAsync(() => mesh.SetExtraInstanceAsync(SimulatedMesh.Popular, _hasExtraInstance, cancel));

    private Task<TimeSpan> ToggleEndpointAsync(Func<Task> write)
    {
        _hasExtraInstance = !_hasExtraInstance;
        var wanted = SimulatedMesh.InstancesPerService + (_hasExtraInstance ? 1 : 0);
        return fleet.TimeAsync(write, (_, now) => now.Endpoints.TryGetValue(Popular, out var found) && found.Length == wanted, cancel);
    }

    private Task<TimeSpan> ToggleIntentionAsync() => fleet.TimeAsync(
        () => mesh.SetIntentionsAsync("*", [$"auditor-{++_changes}"], "allow", cancel),
        (before, now) => !ReferenceEquals(before.Intentions, now.Intentions),
        cancel);

    private Task<TimeSpan> ChangeRouterAsync() => fleet.TimeAsync(
        () => mesh.SetRouterAsync(SimulatedMesh.Popular, $"/v{++_changes}", cancel),
        (before, now) => !ReferenceEquals(before.RouteTables.GetValueOrDefault(Popular), now.RouteTables.GetValueOrDefault(Popular)),
        cancel);

    private async Task AddServiceAsync()
    {
        var service = ManyServices + _changes++;
        var name = SimulatedMesh.QualifiedNameOf(service);
        await mesh.RegisterAsync([service], 2, cancel);
        await UntilAllAsync($"hold {name}", s => s.State.Configuration.Directory?.Find(name) is not null);
    }

    /// <summary>A sidecar is in sync once it has a change that was written after the kill.</summary>
    private async Task KillLeaderAsync()
    {
        const string Name = "kill -9 of the leader";
        var server = await cluster.LeaderAsync(cancel);
        var (address, survivors) = ($"127.0.0.1:{cluster.GrpcPort(server)}", Servers.Where(s => s != server).ToArray());
        mesh.Api = cluster.Api(survivors[0]);
        var checks = await mesh.ReadChecksAsync(cancel);
        var others = fleet.Sidecars.Where(s => s.State.Server != address).ToDictionary(s => s, s => s.State.Disconnects);
        var (lost, disconnects) = (fleet.Sidecars.Count - others.Count, fleet.Disconnects);
        Add($"{Name}: streams on that server", "", [lost]);
        var usage = await UsageOfAsync(async () =>
        {
            var took = await ToggleEndpointAsync(async () =>
            {
                await cluster.EndAsync(server, Signal.Kill);
                await Poll.UntilAsync($"a write after {Name}", async token =>
                {
                    await mesh.SetExtraInstanceAsync(SimulatedMesh.Popular, _hasExtraInstance, token);
                    return null;
                }, Deadline, run.Time, cancel);
            });
            Add($"{Name}: until all are in sync", "s", [took.TotalSeconds], "< 30 s");
        }, survivors);
        Add($"{Name}: CPU of all servers meanwhile", "s", [usage.Servers.TotalSeconds]);
        Add($"{Name}: CPU of the simulator meanwhile", "s", [usage.Simulator.TotalSeconds]);

        await Task.Delay(IdleWindow, run.Time, cancel);
        await UntilAllAsync("report again", s => s.IsReporting);
        Add($"{Name}: other streams lost", "", [others.Count(s => s.Key.State.Disconnects != s.Value)], "0");
        Add($"{Name}: further attempts to open a stream", "", [fleet.Disconnects - disconnects - lost]);

        cluster.Start(server);
        await cluster.ReadyAsync(server, cancel);
        await Task.Delay(IdleWindow, run.Time, cancel);
        Add($"{Name}: streams on it 10 s after its restart", "", [fleet.Sidecars.Count(s => s.State.Server == address)]);
        var flapped = (await mesh.ReadChecksAsync(cancel)).Except(checks).DistinctBy(c => c.Key.Node).Count();
        Add($"{Name}: instances whose health changed", "", [flapped], "0");
    }

    private Task UntilAllAsync(string what, Func<SimulatedSidecar, bool> test) => Poll.UntilAsync(
        $"all sidecars {what}", _ => Task.FromResult(fleet.Sidecars.Count(s => !test(s)) is > 0 and var left ? $"{left} do not" : null),
        Deadline, run.Time, cancel, Pause);

    /// <summary>Less what the same time costs when idle.</summary>
    private Usage Net(Usage usage)
    {
        var windows = usage.Elapsed / _idle.Elapsed;
        return new Usage(usage.Elapsed, usage.Servers - (_idle.Servers * windows), usage.Simulator - (_idle.Simulator * windows));
    }

    private async Task<Usage> UsageOfAsync(Func<Task> work, int[]? servers = null)
    {
        var (started, serverCpu, ownCpu) = (run.Time.GetTimestamp(), ServerCpu(), Environment.CpuUsage.TotalTime);
        await work();
        return new Usage(run.Time.GetElapsedTime(started), ServerCpu() - serverCpu, Environment.CpuUsage.TotalTime - ownCpu);

        TimeSpan ServerCpu() => TimeSpan.FromMicroseconds((servers ?? Servers).Sum(s => ProcStat.CpuMicroseconds(cluster.Process(s).Id)));
    }

    private void Add(string name, string unit, IEnumerable<double> values, string? target = null)
    {
        _rows.Add(new FigureRow($"{fleet.Sidecars.Count} sidecars, {name}", unit, Spread.Of(values), target));

        // A run takes minutes, and one that fails returns no rows.
        run.Output.WriteLine(_rows[^1]);
    }

    private readonly record struct Usage(TimeSpan Elapsed, TimeSpan Servers, TimeSpan Simulator);
}
