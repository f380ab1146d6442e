using System.Net;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>A mesh gateway's CPU against HAProxy's SNI passthrough, in the version and the splicing mode that cost least.</summary>
internal static class GatewayGoals
{
    private const int Download = 128 * 1024 * 1024;
    private const string OwnAddress = "198.51.100.1";
    private const string PeerAddress = "198.51.100.2";

    /// <summary>
    /// The arguments of <c>ip</c> that make each address the source of connections to the other. A proxy gives smaller buffers to a peer
    /// on its own address, which a real gateway does not have.
    /// </summary>
    public static IEnumerable<string> Setup =>
    [
        $"address add {OwnAddress} dev lo", $"address add {PeerAddress} dev lo",
        $"route replace table local local {OwnAddress} dev lo src {PeerAddress}",
        $"route replace table local local {PeerAddress} dev lo src {OwnAddress}",
    ];

    public static async Task<IReadOnlyList<GoalRow>> RunAsync(PartRun run, bool isInNamespace, CancellationToken cancel)
    {
        var (address, backend) = isInNamespace ? (OwnAddress, PeerAddress) : ("127.0.0.1", "127.0.0.1");
        if (!HaProxyBuild.Installed(run.Options).Any())
        {
            throw new BenchException("haproxy is not installed");
        }

        var name = $"api.default.dc1.internal.{await run.Server.TrustDomainAsync(cancel)}";
        using var load = await PassthroughLoad.StartAsync(IPAddress.Parse(address), IPAddress.Parse(backend), name);
        await run.Server.RegisterAsync("api", "api", FreePorts.Next(), [], cancel, load.Port, backend);
        var peers = HaProxyBuild.Installed(run.Options).SelectMany(_ => new[] { false, true }, (program, splices) => (program, splices));
        int[] ports = [FreePorts.Next(), FreePorts.Next(), .. peers.Select(_ => FreePorts.Next())];
        await using var unlimited = await StartKonsulAsync("unlimited", ports[1], ProxyLimits.None);
        await using var konsul = await StartKonsulAsync("border", ports[0], ProxyLimits.Default);
        await using var started = new DisposableList();
        List<ProgramProcess> gateways = [konsul, unlimited];
        foreach (var ((program, splices), port) in peers.Zip(ports[2..]))
        {
            gateways.Add(started.Add(StartHaProxy(program, run.Folder, address, port, name, $"{backend}:{load.Port}", splices)));
        }

        foreach (var (gateway, port) in gateways.Zip(ports))
        {
            await Poll.UntilAsync(gateway.Name, async _ =>
            {
                gateway.ThrowIfEnded();
                await load.RunAsync(port, 1, Download, TimeSpan.Zero, run.Time);
                await load.RunAsync(port, PassthroughLoad.Clients, 0, run.Options.Duration / 10, run.Time);
                return null;
            }, TimeSpan.FromSeconds(15), run.Time, cancel);
        }

        return
        [
            .. await CompareAsync("byte", "ms/GB", 1e-3 / (Download / 1e9), clients: 1, Download, goal: 1.12),
            .. await CompareAsync("connection", "us", 1, PassthroughLoad.Clients, bytes: 0, goal: 1.41),
        ];

        async Task<ProgramProcess> StartKonsulAsync(string service, int port, ProxyLimits limits)
        {
            run.Server.ProxyLimits = limits;
            string[] role = ["--kind", "mesh", "--service", service, "--listen", $"{address}:{port}"];
            var bin = run.Options.KonsulBin;
            return (await KonsulSidecar.StartGatewayAsync(bin, run.Folder, service, run.Server, role, run.Time, cancel)).Process;
        }

        async Task<GoalRow[]> CompareAsync(string per, string unit, double scale, int clients, int bytes, double goal)
        {
            var costs = gateways.Select(_ => new List<double>()).ToArray();
            for (var sample = 0; sample < run.Options.Rounds * gateways.Count; sample++)
            {
                cancel.ThrowIfCancellationRequested();
                var i = (sample + (sample / gateways.Count)) % gateways.Count;
                var before = ProcStat.CpuMicroseconds(gateways[i].Id);
                var connections = await load.RunAsync(ports[i], clients, bytes, run.Options.Duration / 2, run.Time);
                costs[i].Add((ProcStat.CpuMicroseconds(gateways[i].Id) - before) / connections * scale);
            }

            var title = $"mesh gateway, CPU per {per}";
            var best = costs[2..].MinBy(c => Spread.Of(c).Median)!;
            return
            [
                new GoalRow(title, Spread.Of(costs[0].Zip(best, (own, other) => own / other)), goal),
                new GoalRow($"{title}, against no memory limit", Spread.Of(costs[0].Zip(costs[1], (own, other) => own / other)), 1.1),
                .. gateways.Zip(costs, (g, cost) => new GoalRow($"{title}, {g.Name}", Spread.Of(cost), null, Unit: unit)),
            ];
        }
    }

    private static ProgramProcess StartHaProxy(
        string program, string folder, string address, int port, string serverName, string backend, bool splices)
    {
        var path = Path.Combine(folder, $"passthrough-{port}.cfg");
        File.WriteAllText(path, $$"""
            global
              nbthread 1
              maxconn 1024
              expose-experimental-directives
              tune.fd.edge-triggered on
              tune.bufsize 65536
              tune.pipesize 1048576
            defaults
              mode tcp
              timeout connect 5s
              timeout client 60s
              timeout server 60s
              option tcp-smart-accept
              option tcp-smart-connect
              {{(splices ? "option splice-request\n  option splice-response" : "")}}
            frontend sni
              bind {{address}}:{{port}}
              tcp-request inspect-delay 10s
              tcp-request content accept if { req.ssl_hello_type 1 }
              use_backend api if { req.ssl_sni -i {{serverName}} }
            backend api
              server api {{backend}}

            """);
        var name = $"{program} {(splices ? "splicing" : "copying")}";
        return ProgramProcess.StartMeasured(name, program, ["-db", "-q", HaProxyPair.PoolTuning, "-f", path]);
    }
}
