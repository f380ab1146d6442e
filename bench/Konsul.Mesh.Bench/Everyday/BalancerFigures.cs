using System.Net;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>
/// The default policy against HAProxy's <c>leastconn</c>, over six real apps. Both get the same calls at the same time, so other work on
/// the machine affects both alike. The apps wait instead of computing, so they do not compete for the cores.
/// </summary>
internal static class BalancerFigures
{
    private const int Instances = 6;
    private const int ManyCallers = 10;
    private const int Rounds = 3;
    private const int SlowInstance = 0;

    /// <summary>Python's server takes one request at a time. The arguments are its port and its number.</summary>
    private const string SingleThreadedApp = """
        import http.server, socketserver, sys, time

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                time.sleep(0.3 if self.path == "/slow" else 0.01)
                self.send_response_only(200)
                self.send_header("Content-Length", len(sys.argv[2]))
                self.end_headers()
                self.wfile.write(sys.argv[2].encode())

        socketserver.TCPServer.request_queue_size = 128
        socketserver.TCPServer.allow_reuse_address = True
        socketserver.TCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
        """;

    private static readonly TimeSpan Warmup = TimeSpan.FromSeconds(4);

    public static IReadOnlyList<Part> Parts { get; } =
    [
        new("slow-instance", ["haproxy"], SlowInstanceAsync),
        new("single-threaded", ["haproxy", "python3"], SingleThreadedAsync),
    ];

    /// <summary>One Kestrel app takes 60 ms, and the others 20 ms.</summary>
    private static async Task<IReadOnlyList<FigureRow>> SlowInstanceAsync(PartRun run, CancellationToken cancel)
    {
        await using var programs = new DisposableList();
        var balancers = new Balancers(run, programs);
        var apps = NewPorts();
        await programs.Add(NewKestrelApps(apps, run.Time)).StartAsync(cancel);
        var mesh = await balancers.StartMeshAsync(apps, ManyCallers, cancel);
        var haProxy = await balancers.StartHaProxyAsync(apps, ManyCallers, cancel);

        var light = new BalancedLoad(PerSecond: 50, TimeSpan.FromSeconds(14), _ => "/");
        var heavy = light with { PerSecond = 300, Duration = TimeSpan.FromSeconds(7) };
        var alone = await CompareAsync(run, light, mesh[..1], haProxy[..1], cancel);
        var together = await CompareAsync(run, heavy, mesh, haProxy, cancel);
        return [.. Rows("one caller", alone), .. Rows($"{ManyCallers} callers", together)];

        static FigureRow[] Rows(string callers, Round[] rounds)
        {
            var name = $"one of six instances 3 times slower, {callers}";
            return
            [
                Row($"{name}: its part of an even share", "", rounds, r => r.Mesh.FractionOf(SlowInstance) * Instances, "<= 0.4"),
                Row($"{name}: p90 against leastconn", "", rounds, r => r.Mesh.P90 / r.HaProxy.P90, "<= 0.75"),
                Row($"{name}: p90", "ms", rounds, r => r.Mesh.P90),
            ];
        }
    }

    /// <summary>A call takes 10 ms, and one in twenty 300 ms. The apps are half busy, and each balancer has its own.</summary>
    private static async Task<IReadOnlyList<FigureRow>> SingleThreadedAsync(PartRun run, CancellationToken cancel)
    {
        await using var programs = new DisposableList();
        var balancers = new Balancers(run, programs);
        var mesh = await balancers.StartMeshAsync(await StartAppsAsync(), ManyCallers, cancel);
        var haProxy = await balancers.StartHaProxyAsync(await StartAppsAsync(), ManyCallers, cancel);

        var load = new BalancedLoad(PerSecond: 120, TimeSpan.FromSeconds(14), random => random.Next(20) == 0 ? "/slow" : "/");
        var alone = await CompareAsync(run, load, mesh[..1], haProxy[..1], cancel);
        var together = await CompareAsync(run, load with { Duration = TimeSpan.FromSeconds(6) }, mesh, haProxy, cancel);
        return [.. Rows("one caller", alone), .. Rows($"{ManyCallers} callers", together)];

        async Task<int[]> StartAppsAsync()
        {
            var ports = NewPorts();
            await Task.WhenAll(ports.Select((port, number) =>
            {
                var app = ProgramProcess.StartMeasured($"app {number}", "python3", ["-c", SingleThreadedApp, $"{port}", $"{number}"]);
                return balancers.WaitForAsync(programs.Add(app), port, cancel);
            }));
            return ports;
        }

        static FigureRow[] Rows(string callers, Round[] rounds) =>
        [
            Row($"single-threaded apps, {callers}: mean against leastconn", "", rounds, r => r.Mesh.Mean / r.HaProxy.Mean, "<= 1.3"),
            Row($"single-threaded apps, {callers}: mean latency", "ms", rounds, r => r.Mesh.Mean),
        ];
    }

    private static int[] NewPorts() => [.. Enumerable.Range(0, Instances).Select(_ => FreePorts.Next())];

    private static WebApplication NewKestrelApps(int[] ports, TimeProvider time)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => Array.ForEach(ports, port => kestrel.Listen(IPAddress.Loopback, port)));
        var apps = builder.Build();
        apps.Run(async context =>
        {
            var number = Array.IndexOf(ports, context.Connection.LocalPort);
            await Task.Delay(TimeSpan.FromMilliseconds(number == SlowInstance ? 60 : 20), time);
            await context.Response.WriteAsync($"{number}");
        });
        return apps;
    }

    private static async Task<Round[]> CompareAsync(PartRun run, BalancedLoad load, Uri[] mesh, Uri[] haProxy, CancellationToken cancel)
    {
        await RoundAsync(load with { Duration = Warmup }, seed: 0);
        var rounds = new Round[Rounds];
        for (var i = 0; i < Rounds; i++)
        {
            rounds[i] = await RoundAsync(load, seed: i + 1);
        }

        return rounds;

        async Task<Round> RoundAsync(BalancedLoad calls, int seed)
        {
            var results = await Task.WhenAll(calls.RunAsync(mesh, seed, run.Time, cancel), calls.RunAsync(haProxy, seed, run.Time, cancel));
            return new Round(Mesh: results[0], HaProxy: results[1]);
        }
    }

    private static FigureRow Row(string name, string unit, Round[] rounds, Func<Round, double> figure, string? wanted = null) =>
        new(name, unit, Spread.Of(rounds.Select(figure)), wanted);

    private sealed record Round(BalancedLoad.Result Mesh, BalancedLoad.Result HaProxy);
}
