using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// The impact on other clients of an HTTP/2 attacker that reconnects to an ingress gateway whenever it is disconnected. The attacker gets
/// only idle CPU. The baseline runs the same program without a target, so that its CPU use cancels out.
/// </summary>
internal static class AttackFigures
{
    private const int PerSecond = 500;
    private const string Python = "/usr/bin/python3";
    private static readonly string[] Attacks = ["rapid-reset", "continuation", "hpack-bomb", "settings", "ping", "priority", "zero-window"];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        if ((await Tool.RunAsync(Python, ["-c", "import h2"], TimeSpan.FromSeconds(10), cancel)).ExitCode != 0)
        {
            throw new BenchException("python3-h2 is required but not installed");
        }

        using var app = new FaultyApp(run.Time);
        var (plain, tls) = (FreePorts.Next(), FreePorts.Next());
        await run.Server.RegisterAsync("api", "api", app.Port, [], cancel);
        await run.Server.PutAsync("config", new JsonObject { ["Kind"] = "service-defaults", ["Name"] = "api", ["Protocol"] = "http" }, cancel);
        await run.Server.PutAsync("config", new JsonObject { ["Kind"] = "ingress-gateway", ["Name"] = "way-in", ["Listeners"] = new JsonArray(Listener(plain, false), Listener(tls, true)) }, cancel);
        var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, "api", run.Server, ["--sidecar-for", "api"], run.Time, cancel);
        await using var first = sidecar.Process;
        var gateway = await KonsulSidecar.StartGatewayAsync(
            run.Options.KonsulBin, run.Folder, "way-in", run.Server, ["--kind", "ingress", "--service", "way-in", "--listen", "127.0.0.1"], run.Time, cancel);
        await using var second = gateway.Process;
        var address = new Uri($"http://127.0.0.1:{plain}/");
        await Http.WaitForAsync(gateway.Process, address, TimeSpan.FromSeconds(15), run.Time, cancel);
        await RequestAsync(run, address, run.Options.KonsulWarmup, cancel);

        List<double> calm = [];
        List<FigureRow> rows = [];
        foreach (var attack in Attacks)
        {
            List<double> times = [];
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                var before = await AskBesideAsync("nothing");
                times.Add(await AskBesideAsync(attack) / before);
                calm.Add(before);
            }

            rows.Add(new($"HTTP/2 attack on a gateway, {attack}: p99 of other clients relative to baseline", "", Spread.Of(times), "<= 2"));
        }

        async Task<double> AskBesideAsync(string attack)
        {
            var attacking = AttackAsync(run, attack, tls, cancel);
            var p99 = await RequestAsync(run, address, run.Options.Duration, cancel);
            await attacking;
            return p99;
        }

        return
        [
            new($"{PerSecond} requests/s through an ingress gateway, p99", "ms", Spread.Of(calm), null), .. rows,
            new("private memory of the gateway afterwards", "MB", Spread.Of([ProcStat.PrivateBytes(gateway.Process.Id) / 1e6]), null),
        ];
    }

    private static JsonObject Listener(int port, bool tls) => new()
    {
        ["Port"] = port,
        ["Protocol"] = "http",
        ["TLS"] = new JsonObject { ["Enabled"] = tls },
        ["Services"] = new JsonArray(new JsonObject { ["Name"] = "api", ["Hosts"] = new JsonArray("*") }),
    };

    private static async Task AttackAsync(PartRun run, string attack, int port, CancellationToken cancel)
    {
        var script = Path.Combine(AppContext.BaseDirectory, "http2_attack.py");
        var seconds = run.Options.Duration.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        var result = await Tool.RunAsync(
            "chrt", ["--idle", "0", Python, script, attack, port.ToString(CultureInfo.InvariantCulture), seconds], run.Options.Duration, cancel);
        if (result.ExitCode == 1)
        {
            throw new BenchException($"the attacker failed: {result.Error}");
        }
    }

    /// <returns>Milliseconds.</returns>
    private static async Task<double> RequestAsync(PartRun run, Uri address, TimeSpan duration, CancellationToken cancel)
    {
        using var load = new OpenLoop(address, PerSecond, run.Time);
        await load.RunAsync(duration, cancel);
        return load.Failed == 0
            ? load.Answered.Percentile(99)
            : throw new BenchException($"{load.Failed} requests of other clients failed: {load.Problem}");
    }
}
