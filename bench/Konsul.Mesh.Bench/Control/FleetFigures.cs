using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Bench.Control;

/// <summary>Three servers with ACLs and simulated sidecars: idle cost, propagation of changes, and the loss of a server.</summary>
internal sealed class FleetFigures(PartRun run, KonsulCluster cluster, SimulatedMesh mesh, Fleet fleet, CancellationToken cancel)
{
    private static readonly int[] Servers = [.. Enumerable.Range(0, IStoreCluster.Servers)];

    /// <summary>A multiple of the heartbeat interval.</summary>
    private static readonly TimeSpan IdleWindow = TimeSpan.FromSeconds(4);

    /// <summary>Lets the acknowledgments of a change arrive, so that they count toward its CPU time.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Slow changes are repeated fewer times than asked for.</summary>
    private static readonly TimeSpan TimePerKind = TimeSpan.FromSeconds(3);

    private readonly List<FigureRow> _rows = [];
    private readonly Dictionary<string, (int Sidecars, long Bytes)> _memory = [];
    private Usage _idle;
    private bool _hasExtraInstance;
    private bool _allowsAuditor;
    private int _routerVersion;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var folder = Path.Combine(run.Folder, "cluster");
        using var mesh = new SimulatedMesh(run.Options.Reachable);
        await using var cluster = await KonsulCluster.StartAsync(
            run.Options.KonsulBin, folder, new RequestFiles(folder), run.Time, cancel,
            flags: ["--acl-enabled", "--initial-management-token", mesh.ManagementToken, "--csr-max-per-second", "0"]);
        await using var fleet = new Fleet(run.Time);
        return await new FleetFigures(run, cluster, mesh, fleet, cancel).MeasureAsync();
    }

    private static string ClusterOf(string service) => ResourceNames.ClusterOf(service, "dc1", "");

    private static int EndpointsOf(ProxySnapshot snapshot, string cluster) =>
        snapshot.Endpoints.TryGetValue(cluster, out var endpoints) ? endpoints.Length : 0;

    private async Task<List<FigureRow>> MeasureAsync()
    {
        mesh.Api = cluster.Api(await cluster.LeaderAsync(cancel));
        await mesh.SetProtocolAsync(cancel);
        var (small, large) = run.Options.Sidecars;
        if (small < large)
        {
            await GrowAsync(small);
            await WarmUpAsync();
            await MeasureExplicitAsync();
            await MeasureTransparentAsync();
            await SetModeAsync(isTransparent: false);
            await KillEachRoleAsync();
        }

        // The heaviest load comes last, so that a fleet that does not recover from it loses the fewest figures.
        await GrowAsync(large);
        await WarmUpAsync(explicitOnly: true);
        await MeasureExplicitAsync();
        await KillEachRoleAsync();
        await MeasureTransparentAsync();
        return fleet.Sidecars.Any(s => s.State.Rejected > 0) ? throw new BenchException("a sidecar rejected its configuration") : _rows;
    }

    private async Task GrowAsync(int sidecars)
    {
        await mesh.GrowAsync(Math.Max(1, sidecars / SimulatedMesh.InstancesPerService), cancel);
        var roots = RootsFile.Parse(await Pairs.Http.Client.GetStringAsync(new Uri(mesh.Api!, "connect/ca/roots?pem=true"), cancel));
        await fleet.GrowAsync(mesh, [.. Servers.Select(s => new HostPort("127.0.0.1", cluster.GrpcPort(s)))], roots, cancel);
        await run.Output.WriteLineAsync($"{fleet.Sidecars.Count} sidecars are running");

        // The leader adds a check to each new sidecar.
        await Task.Delay(IdleWindow / 2, run.Time, cancel);
    }

    /// <summary>
    /// A few services at a time. Decoding all new configurations at once would stall the simulator for longer than a heartbeat's timeout.
    /// </summary>
    private async Task SetModeAsync(bool isTransparent)
    {
        const int PerService = SimulatedMesh.InstancesPerService;
        foreach (var services in Enumerable.Range(0, mesh.Services).Chunk(Math.Max(1, 400 / run.Options.Reachable)))
        {
            await fleet.TimeAsync(
                () => Task.WhenAll(services.Select(s => mesh.SetModeAsync(s, isTransparent, cancel))),
                (_, now) => now.Inbound?.Capture is not null == isTransparent,
                cancel,
                (services[0] * PerService)..((services[^1] + 1) * PerService));
        }
    }

    private async Task MeasureExplicitAsync()
    {
        _idle = await UsageOfAsync(() => Task.Delay(IdleWindow, run.Time, cancel));
        Add("idle, CPU of all servers", "cores", [_idle.Servers / _idle.Elapsed]);
        Add("idle, CPU of the simulator", "cores", [_idle.Simulator / _idle.Elapsed]);
        await MeasureChangesAsync("explicit", SimulatedMesh.Declared);
    }

    private async Task MeasureTransparentAsync()
    {
        var disconnects = fleet.Disconnects;
        await SetModeAsync(isTransparent: true);
        await MeasureChangesAsync("transparent", SimulatedMesh.Undeclared);
        Add("transparent, streams that ended during the changes", "", [fleet.Disconnects - disconnects], "0");
    }

    /// <summary>Makes changes for as long as the runtimes are recompiling hot methods, for up to 2 minutes.</summary>
    private async Task WarmUpAsync(bool explicitOnly = false)
    {
        int[] processes = [Environment.ProcessId, .. Servers.Select(s => cluster.Process(s).Id)];
        var (started, limit) = (run.Time.GetTimestamp(), TimeSpan.FromMinutes(2));
        while (run.Time.GetElapsedTime(started) < limit && await JitActivity.IsBusyAsync(processes, run.Time, cancel))
        {
            foreach (var isTransparent in explicitOnly ? new[] { false } : [true, false])
            {
                if (!explicitOnly)
                    await SetModeAsync(isTransparent);
                await ToggleEndpointAsync();
                await ToggleIntentionAsync();
                await ChangeRouterAsync();
                await AddAndRemoveServiceAsync(isTransparent ? SimulatedMesh.Undeclared : SimulatedMesh.Declared);
            }
        }

        await run.Output.WriteLineAsync($"warmed up for {(int)run.Time.GetElapsedTime(started).TotalSeconds} s");
    }

    private async Task MeasureChangesAsync(string mode, string newService)
    {
        await MeasureAsync($"{mode}, endpoint", ToggleEndpointAsync);
        await MeasureAsync($"{mode}, intention", ToggleIntentionAsync);
        await MeasureAsync($"{mode}, router", ChangeRouterAsync);
        await MeasureAsync($"{mode}, new service", () => AddAndRemoveServiceAsync(newService), changesPerRound: 2);
        await MeasureAsync($"{mode}, router that concerns nobody", async () =>
        {
            await mesh.SetRouterAsync(SimulatedMesh.Isolated, $"/v{++_routerVersion}", cancel);
            await Task.Delay(2 * Pause, run.Time, cancel);
            return null;
        });
        var bytes = Array.ConvertAll(Servers, s => ProcStat.PrivateBytes(cluster.Process(s).Id));
        Add($"{mode}, private memory of a server", "MB", bytes.Select(b => b / 1e6));
        if (_memory.TryGetValue(mode, out var smaller))
        {
            var perSidecar = (bytes.Sum() - smaller.Bytes) / 1e3 / Math.Max(1, fleet.Sidecars.Count - smaller.Sidecars);
            Add($"{mode}, private memory of all servers per added sidecar", "KB", [perSidecar]);
        }

        _memory[mode] = (fleet.Sidecars.Count, bytes.Sum());
    }

    /// <summary>CPU is the mean per change, less what the same time costs when idle.</summary>
    private async Task MeasureAsync(string name, Func<Task<TimeSpan?>> round, int changesPerRound = 1)
    {
        await Task.Delay(Pause, run.Time, cancel);
        List<TimeSpan?> times = [];
        var usage = await UsageOfAsync(async () =>
        {
            var started = run.Time.GetTimestamp();
            while (times.Count < run.Options.Changes && run.Time.GetElapsedTime(started) < TimePerKind * changesPerRound)
            {
                times.Add(await round());
                await Task.Delay(Pause, run.Time, cancel);
            }
        });
        if (times[0] is not null)
            Add($"{name}: write to last sidecar", "ms", times.Select(t => t!.Value.TotalMilliseconds), "< 500 ms");
        var (idleWindows, changes) = (usage.Elapsed / _idle.Elapsed, times.Count * changesPerRound);
        Add($"{name}: CPU of all servers", "ms", [(usage.Servers - (_idle.Servers * idleWindows)).TotalMilliseconds / changes]);
        Add($"{name}: CPU of the simulator", "ms", [(usage.Simulator - (_idle.Simulator * idleWindows)).TotalMilliseconds / changes]);
    }

    private async Task<TimeSpan?> ToggleEndpointAsync() =>
        await ToggleEndpointAsync(() => mesh.SetExtraInstanceAsync(SimulatedMesh.Popular, _hasExtraInstance, cancel));

    private Task<TimeSpan> ToggleEndpointAsync(Func<Task> write)
    {
        _hasExtraInstance = !_hasExtraInstance;
        var (popular, wanted) = (ClusterOf(SimulatedMesh.Popular), SimulatedMesh.InstancesPerService + (_hasExtraInstance ? 1 : 0));
        return fleet.TimeAsync(write, (_, now) => EndpointsOf(now, popular) == wanted, cancel);
    }

    private async Task<TimeSpan?> ToggleIntentionAsync()
    {
        _allowsAuditor = !_allowsAuditor;
        return await fleet.TimeAsync(
            () => mesh.SetIntentionsAsync("*", [SimulatedMesh.Auditor], _allowsAuditor ? "allow" : "deny", cancel),
            (before, now) => !ReferenceEquals(before.Intentions, now.Intentions),
            cancel);
    }

    private async Task<TimeSpan?> ChangeRouterAsync()
    {
        var popular = ClusterOf(SimulatedMesh.Popular);
        return await fleet.TimeAsync(
            () => mesh.SetRouterAsync(SimulatedMesh.Popular, $"/v{++_routerVersion}", cancel),
            (before, now) => !ReferenceEquals(before.RouteTables.GetValueOrDefault(popular), now.RouteTables.GetValueOrDefault(popular)),
            cancel);
    }

    private async Task<TimeSpan?> AddAndRemoveServiceAsync(string service)
    {
        var added = await SetServiceAsync(service, exists: true);
        await Task.Delay(Pause, run.Time, cancel);
        await SetServiceAsync(service, exists: false);
        return added;
    }

    private Task<TimeSpan> SetServiceAsync(string service, bool exists)
    {
        var name = ClusterOf(service);
        return fleet.TimeAsync(
            () => mesh.SetExtraInstanceAsync(service, exists, cancel),
            (_, now) => (EndpointsOf(now, name) > 0 && now.Routes.ContainsKey(service)) == exists,
            cancel);
    }

    private async Task KillEachRoleAsync()
    {
        await KillAsync("a follower", (await cluster.LeaderAsync(cancel) + 1) % Servers.Length);
        await KillAsync("the leader", await cluster.LeaderAsync(cancel));
    }

    /// <summary>A sidecar is in sync once it has a change that was written after the kill.</summary>
    private async Task KillAsync(string role, int server)
    {
        var (name, address) = ($"kill -9 of {role}", $"127.0.0.1:{cluster.GrpcPort(server)}");
        var survivors = Servers.Where(s => s != server).ToArray();
        mesh.Api = cluster.Api(survivors[0]);
        var checks = await mesh.ReadChecksAsync(cancel);
        Add($"{name}: streams on that server", "", [fleet.Sidecars.Count(s => s.State.Server == address)]);
        Add($"{name}: sidecars without a stream beforehand", "", [fleet.Sidecars.Count(s => !s.State.Connected)], "0");
        var disconnects = fleet.Disconnects;
        var usage = await UsageOfAsync(async () =>
        {
            var took = await ToggleEndpointAsync(async () =>
            {
                await cluster.EndAsync(server, Signal.Kill);
                await Poll.UntilAsync($"a write after {name}", async token =>
                {
                    await mesh.SetExtraInstanceAsync(SimulatedMesh.Popular, _hasExtraInstance, token);
                    return null;
                }, TimeSpan.FromSeconds(30), run.Time, cancel);
            });
            Add($"{name}: until all are in sync", "s", [took.TotalSeconds], "< 10 s");
        }, survivors);
        Add($"{name}: CPU of all servers meanwhile", "s", [usage.Servers.TotalSeconds]);
        Add($"{name}: CPU of the simulator meanwhile", "s", [usage.Simulator.TotalSeconds]);

        await Task.Delay(IdleWindow / 2, run.Time, cancel);
        var flapped = (await mesh.ReadChecksAsync(cancel)).Except(checks).DistinctBy(c => c.Key.Node).Count();
        Add($"{name}: streams that ended or failed to open", "", [fleet.Disconnects - disconnects]);
        Add($"{name}: instances whose health changed", "", [flapped], "0");
        cluster.Start(server);
        await cluster.ReadyAsync(server, cancel);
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
