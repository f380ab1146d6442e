using System.Diagnostics;
using System.Globalization;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary><c>make soak</c>: rounds of overlapping faults drawn from a seed. Ten seconds after each, everything must serve.</summary>
public sealed class SoakTests(ITestOutputHelper output)
{
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(10);

    [Fact]
    public Task Soak_Raft() => RunAsync("raft");

    [Fact]
    public Task Soak_Etcd() => RunAsync("etcd");

    private static int Setting(string name) => int.Parse(Environment.GetEnvironmentVariable(name) ?? "1", CultureInfo.InvariantCulture);

    private async Task RunAsync(string engine)
    {
        var (random, duration) = (new Random(Setting("SOAK_SEED")), TimeSpan.FromMinutes(Setting("SOAK_MINUTES")));
        await using var mesh = await Deployment.CreateAsync();
        await mesh.StartServersAsync(engine, leafTtl: "30s");
        await mesh.StartWorkloadsAsync();
        await mesh.UntilServingAsync();
        await using var load = new Load(mesh.Web, pause: TimeSpan.FromMilliseconds(400));

        List<TimeSpan> recoveries = [];
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration;)
        {
            // One round in four outlasts the certificates and the reaping of instances.
            var seconds = random.Next(4) == 0 ? random.Next(22, 40) : random.Next(1, 12);
            var faults = Draw(mesh, random, TimeSpan.FromSeconds(seconds));
            var round = $"{engine} round {recoveries.Count + 1}, {seconds} s of {string.Join(", ", faults.Select(f => f.Name))}";
            await Task.WhenAll(faults.Select(f => f.Run()));
            output.WriteLine($"{round}; healed at {DateTime.UtcNow:HH:mm:ss.f}");
            recoveries.Add(await mesh.UntilServingAsync());
            Assert.True(recoveries[^1] <= RecoveryLimit, $"recovery took {recoveries[^1].TotalSeconds:0.0} s: {round}");
        }

        recoveries.Sort();
        output.WriteLine($"soak on {engine}: {recoveries.Count} rounds, recovery median {recoveries[recoveries.Count / 2].TotalSeconds:0.0} s, "
            + $"longest {recoveries[^1].TotalSeconds:0.0} s; {load.Total} requests served, {load.Failures.Count} failed during faults");
    }

    private static List<(string Name, Func<Task> Run)> Draw(Deployment mesh, Random random, TimeSpan duration)
    {
        var units = mesh.Units.ToArray();
        random.Shuffle(units);
        List<(string, Func<Task>)> faults = [];
        foreach (var unit in random.Next(5) == 0 ? Deployment.Servers : units[..random.Next(4)])
        {
            var signal = random.GetItems([Signal.Kill, Signal.Terminate, Signal.Stop], 1)[0];
            faults.Add(($"{signal} {unit}", () => InterruptAsync(mesh, unit, signal, duration)));
        }

        if (faults.Count == 0 || random.Next(2) == 0)
        {
            var names = mesh.Hosts.Names;
            var host = random.Next(names.Count);
            var (name, links) = random.Next(4) switch
            {
                0 => ($"isolate {names[host]}", Link.Around(host, names.Count)),
                1 => ($"drop packets to {names[host]}", Link.Into(host, names.Count)),
                2 => ($"cut {names[host % 3]} from the other servers", Link.Around(host % 3, 3)),
                _ => ("cut the servers from the workloads", [.. Link.All(names.Count).Where(l => l.From < 3 != l.To < 3)]),
            };
            faults.Add((name, () => PartitionAsync(mesh.Hosts.Network, links, duration)));
        }

        return faults;
    }

    private static async Task InterruptAsync(Deployment mesh, string unit, Signal signal, TimeSpan duration)
    {
        if (signal == Signal.Stop)
        {
            mesh[unit].Send(signal);
            await Task.Delay(duration);
            mesh[unit].Send(Signal.Continue);
            return;
        }

        await Task.WhenAll(mesh.StopAsync(unit, signal), Task.Delay(duration));
        mesh.StartAgain(unit);

        // The fault ends when the process listens again, ready or not: how long the runtime takes to load is up to the machine.
        if (Deployment.Servers.Contains(unit))
            await Deployment.UntilAsync($"{unit} listens", () => mesh.CallAsync(unit, HttpMethod.Get, "/health/live"));
    }

    private static async Task PartitionAsync(NetworkNamespaces network, Link[] links, TimeSpan duration)
    {
        await network.CutAsync(links);
        await Task.Delay(duration);
        await network.HealAsync();
    }
}
