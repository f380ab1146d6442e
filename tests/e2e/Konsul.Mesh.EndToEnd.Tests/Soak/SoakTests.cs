using System.Diagnostics;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>
/// <c>make soak</c>: rounds of overlapping faults drawn from a seed. The invariants must hold throughout, and everything must serve ten
/// seconds after each round. A violation fails the test but does not end the run.
/// </summary>
public sealed class SoakTests(ITestOutputHelper output)
{
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(10);

    private readonly List<TimeSpan> _recoveries = [];
    private readonly SoakRun _run = new(output);
    private readonly HashSet<string> _kinds = [];

    [Fact]
    public Task Soak_Raft() => RunAsync("raft");

    [Fact]
    public Task Soak_Etcd() => RunAsync("etcd");

    /// <summary>Up to three faults a round.</summary>
    private static IEnumerable<(List<Fault> Faults, int Seconds)> Rounds(FaultCatalog catalog, Random random) =>
        from round in SoakRun.Deal(catalog.Draw, () => random.Next(1, 4))
        select (round, random.Next(4) == 0 || round.Exists(f => f.IsLong) ? random.Next(25, 40) : random.Next(1, 12));

    private async Task RunAsync(string engine)
    {
        var (random, duration) = (_run.Random, _run.Duration);
        await using var mesh = new SoakMesh(await Deployment.CreateAsync(SoakPeer.Host));
        await mesh.StartAsync(engine);
        var calls = new CallInvariant(mesh.Deployment.Web, "/", SoakMesh.Apis, perSecond: 10);
        var peerCalls = new CallInvariant(mesh.Deployment.Web, "/peer", [SoakPeer.Host], perSecond: 4);
        var locks = new LockInvariant(mesh.Hosts);
        Invariant[] invariants =
            [calls, peerCalls, locks, new WriteInvariant(mesh.Deployment), new BackupInvariant(mesh.Hosts.PathOf("backups"))];
        using var stop = new CancellationTokenSource();
        var checking = Task.WhenAll(invariants.Select(i => Task.Run(() => i.RunAsync(stop.Token))));
        try
        {
            await _run.CollectAsync(invariants, $"{engine} before any fault");
            var clock = Stopwatch.StartNew();
            var catalog = new FaultCatalog(mesh, () => locks.Holder, random);
            foreach (var (faults, seconds) in Rounds(catalog, random).TakeWhile(_ => clock.Elapsed < duration))
            {
                var (number, before) = (_recoveries.Count + 1, _run.Violations);
                var round = $"{engine} round {number}, {seconds} s of {string.Join(", ", faults.Select(f => f.Name))}";
                _run.Log(round);
                if (faults.Exists(f => f.Claims.Intersect(SoakMesh.Apis).Any()))
                    calls.ExemptInFlight();
                await RunRoundAsync(mesh, [calls, peerCalls], faults, TimeSpan.FromSeconds(seconds), round);
                await _run.CollectAsync(invariants, round);
                if (_run.Violations > before)
                    SoakRun.SaveLogs(mesh.Deployment, $"{engine}-{number}");
            }
        }
        finally
        {
            await stop.CancelAsync();
            await checking;
            SoakRun.SaveLogs(mesh.Deployment, $"{engine}-end");
        }

        _recoveries.Sort();
        output.WriteLine($"soak on {engine}: {_recoveries.Count} rounds, {_kinds.Count} kinds of fault, recovery median "
            + $"{_recoveries[_recoveries.Count / 2].TotalSeconds:0.0} s, longest {_recoveries[^1].TotalSeconds:0.0} s; "
            + string.Join(", ", invariants.Select(i => i.Summary))
            + (mesh.Caps.Count == 0 ? "; NO MEMORY CAPS, because cgroups cannot be created here" : ""));
        _run.AssertNoViolation();
    }

    private async Task RunRoundAsync(SoakMesh mesh, List<CallInvariant> calls, List<Fault> faults, TimeSpan duration, string round)
    {
        _kinds.UnionWith(faults.Select(f => f.Kind));
        if (faults[0].IsOutage)
            calls.ForEach(c => c.ExemptAll());

        var running = Task.WhenAll(faults.Select(f => f.RunAsync(duration)));
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompletedSuccessfully)
            _run.Violate(round, running.Exception?.Message ?? "a fault was canceled");
        foreach (var unit in mesh.Deployment.Units.Where(unit => mesh.Deployment[unit].HasExited))
        {
            var (process, kills) = (mesh.Deployment[unit], mesh.Caps.GetValueOrDefault(unit)?.OomKills ?? 0);
            var lastLines = string.Join('\n', process.Lines.TakeLast(10));
            _run.Violate(round, $"{unit} exited with {process.ExitCode}; OOM kills: {kills}\n{lastLines}");
            await mesh.StartAgainAsync(unit);
        }

        _run.Log("healed");
        _recoveries.Add(await mesh.UntilServingAsync());
        if (faults[0].IsOutage)
            calls.ForEach(c => c.ExemptInFlight());
        if (_recoveries[^1] > RecoveryLimit)
            _run.Violate(round, $"recovery took {_recoveries[^1].TotalSeconds:0.0} s");
    }
}
