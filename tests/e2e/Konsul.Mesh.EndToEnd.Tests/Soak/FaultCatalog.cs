using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>The kinds of fault. Everything random is drawn before a fault runs, so a seed always gives the same rounds.</summary>
internal sealed class FaultCatalog(SoakMesh mesh, Func<string> lockHolder, Random random)
{
    private const int NineYears = 9 * 365 * 24;
    private static readonly string[] Servers = Deployment.Servers;
    private readonly Deployment _deployment = mesh.Deployment;

    /// <summary>One fault of each kind, shuffled.</summary>
    public Fault[] Draw()
    {
        var etcd = _deployment.Units.Where(unit => unit.StartsWith("etcd-", StringComparison.Ordinal)).ToArray();
        Fault[] faults =
        [
            Interrupt("server-kill", [Any(Servers)], Signal.Kill),
            Interrupt("server-restart", [Any(Servers)], Signal.Terminate),
            Interrupt("server-pause", [Any(Servers)], Signal.Stop),
            Interrupt("servers-down", Servers),
            .. etcd.Length > 0 ? [Interrupt("etcd-down", [Any(etcd)])] : Array.Empty<Fault>(),
            Interrupt("sidecar-down", [Any(SoakMesh.Apis)]),
            Interrupt("caller-down", ["web0"]) with { IsOutage = true },
            Interrupt("agent-down", [Any(SoakMesh.Agents)]),
            Interrupt("agents-down", SoakMesh.Agents) with { IsLong = true },
            Interrupt("redis-down", ["redis-web0"]),
            Fault.Hold("redis-refuses", ["redis-web0"], () => RequireReplicasAsync(1), () => RequireReplicasAsync(0)),
            Isolate("cut-server", Any(Servers), Link.Around),
            Isolate("cut-instance", Any(SoakMesh.Apis), Link.Around),
            Isolate("cut-inbound", Any([.. Servers, .. SoakMesh.Apis]), Link.Into),
            Isolate("cut-outbound", Any([.. Servers, .. SoakMesh.Apis]), Link.OutOf),
            Isolate("cut-from-peers", Any(Servers), (server, _) => Link.Around(server, Servers.Length)),
            CutFromServers("cut-workloads", () => Deployment.Workloads),
            CutFromServers("cut-callees", () => SoakMesh.Apis) with { IsLong = true },
            CutFromServers("cut-lock-holder", () => [lockHolder()]) with { IsLong = true },
            Interrupt("peering-server-down", [SoakPeer.Server]),
            CutFromServers("peering-cut", () => [SoakPeer.Host]),
            Throttle("slow-servers", Any(Servers, [Any(Servers)]), Any(32, 128)),
            Throttle("slow-instance", [Any(SoakMesh.Apis)], 256),
            new("slow-readers", [Fault.Instance], _ => ReadSlowlyAsync()),
            FillDisks("disk-full-server", Any(Servers, [Any(Servers)])),
            FillDisks("disk-full-caches", ["web0", .. SoakMesh.Agents]),
            StartEmpty(Any(Servers)),
            StepClocks("clock-server", [Any(Servers)]),
            StepClocks("clock-servers", Servers),
            StepClocks("clock-at-boot", [Any(Servers)], restarts: true),
            StepClocks("clock-sidecar", [Any(SoakMesh.Apis)]),
            StepClocks("clock-agent", [Any(SoakMesh.Agents)]),

            // Every certificate of the mesh becomes invalid at once, and again at the correction.
            StepClocks("clock-everywhere", SoakMesh.MeshUnits) with { IsOutage = true },
        ];
        random.Shuffle(faults);
        return faults;
    }

    private static string[] ClaimsOf(string[] units) => units.Intersect(SoakMesh.Apis).Any() ? [.. units, Fault.Instance] : units;

    private T Any<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private int SiteOf(string host) => mesh.Hosts.Names.ToList().IndexOf(host);

    private Task RequireReplicasAsync(int count) => mesh.RunAsync("web0", $"redis-cli config set min-replicas-to-write {count}");

    private Fault Interrupt(string kind, string[] units, Signal? signal = null)
    {
        var targets = units.Select(unit => (Unit: unit, Signal: signal ?? Any(Signal.Kill, Signal.Terminate, Signal.Stop))).ToList();
        return new Fault(
            $"{kind} {string.Join(' ', targets.Select(t => $"{t.Unit}:{t.Signal}"))}",
            ClaimsOf(units),
            duration => Task.WhenAll(targets.Select(t => InterruptAsync(t.Unit, t.Signal, duration))));
    }

    private async Task InterruptAsync(string unit, Signal signal, TimeSpan duration)
    {
        if (signal == Signal.Stop)
        {
            _deployment[unit].Send(signal);
            await Task.Delay(duration);
            _deployment[unit].Send(Signal.Continue);
            return;
        }

        await Task.WhenAll(_deployment.StopAsync(unit, signal), Task.Delay(duration));
        await mesh.StartAgainAsync(unit);
    }

    private Fault Isolate(string kind, string host, Func<int, int, Link[]> links) => Fault.Hold(
        $"{kind} {host}",
        [Fault.Network, .. ClaimsOf([host])],
        () => mesh.Hosts.Network.CutAsync(links(SiteOf(host), mesh.Hosts.Names.Count)),
        mesh.Hosts.Network.HealAsync);

    private Fault CutFromServers(string kind, Func<string[]> hosts) => Fault.Hold(
        kind,
        [Fault.Network],
        () => mesh.Hosts.Network.CutAsync(hosts().SelectMany(host => Servers.SelectMany(s => Link.Between(SiteOf(host), SiteOf(s))))),
        mesh.Hosts.Network.HealAsync);

    private Fault Throttle(string kind, string[] hosts, int kilobits) => Fault.Hold(
        $"{kind} {string.Join(' ', hosts)} {kilobits}kbit",
        ClaimsOf(hosts),
        () => Task.WhenAll(hosts.Select(host => mesh.Hosts.Network.ThrottleAsync(SiteOf(host), kilobits))),
        () => Task.WhenAll(hosts.Select(host => mesh.Hosts.Network.UnthrottleAsync(SiteOf(host)))));

    private Fault FillDisks(string kind, string[] units) => Fault.Hold(
        $"{kind} {string.Join(' ', units)}",
        units,
        () => Task.WhenAll(units.Select(unit => Task.Run(mesh.Disks[unit].Fill))),
        () => Task.WhenAll(units.Select(unit => Task.Run(mesh.Disks[unit].Free))));

    /// <summary>As if its volume had not been mounted: it forms a cluster of its own, with the same name and backup directory.</summary>
    private Fault StartEmpty(string server) => new($"disk-lost {server}", [server], async duration =>
    {
        await _deployment.StopAsync(server, Signal.Kill);
        var empty = mesh.Hosts.Start(
            server,
            $"konsul-server --dev --node-id {server} --data-dir ~/empty-{Guid.NewGuid():N} --http-addr 127.0.0.1:0 --grpc-addr 127.0.0.1:0 "
            + "--dns-addr 127.0.0.1:0 --raft-addr 127.0.0.1:0 --backup-dir ~/backups --backup-interval 1s --backup-retain 1");
        await empty.WaitForLineAsync("Saved the snapshot");
        await Task.Delay(duration);
        empty.Send(Signal.Kill);
        await mesh.StartAgainAsync(server);
    });

    /// <summary>The downloads saturate two cores and other calls queue behind them, so the runs of both log engines take turns.</summary>
    private async Task ReadSlowlyAsync()
    {
        var path = Path.Combine(Programs.Root, "artifacts", "slow-readers.lock");
        FileStream? turn = null;
        await Deployment.UntilAsync(
            "the other run's downloads end", () => Task.FromResult(turn = File.Open(path, FileMode.OpenOrCreate)));
        await using (turn)
            await mesh.RunAsync("web0", "python3 ~/slow_readers.py");
    }

    private Fault StepClocks(string kind, string[] units, bool restarts = false)
    {
        var hours = Any(2, NineYears, -2);
        return Fault.Hold($"{kind} {string.Join(' ', units)} {hours:+0;-0}h", ClaimsOf(units), InjectAsync, () => SetAsync(0));

        async Task InjectAsync()
        {
            await SetAsync(hours);
            if (restarts)
                await Task.WhenAll(units.Select(unit => InterruptAsync(unit, Signal.Kill, TimeSpan.Zero)));
        }

        Task SetAsync(int offset)
        {
            Array.ForEach(units, unit => mesh.SetClock(unit, offset));
            return Task.Delay(TimeSpan.FromSeconds(2));
        }
    }
}
