using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Transfers that are read late, through a sidecar or an ingress gateway and then a sidecar, each with a memory limit.</summary>
internal static class BudgetFigures
{
    private static readonly string[] Paths =
        ["http", "http2", "tcp", "pipeline", "ingress", "ingress-open", "ingress-http2", "ingress-many-http2", "ingress-open-http2"];

    public static IEnumerable<Part> Parts =>
        from path in Paths
        from direction in (string[])["downloads", "uploads"]
        from count in (int[])(path == "http" ? [300, 3000] : [300])
        let name = $"{path}-{direction}-{count}"
        select new Part(name, [], (run, cancel) => RunAsync(run, name, path, direction == "uploads", count, cancel));

    private static async Task<IReadOnlyList<FigureRow>> RunAsync(
        PartRun run, string name, string path, bool isUpload, int count, CancellationToken cancel)
    {
        var (appPort, outbound, limit) = (FreePorts.Next(), FreePorts.Next(), run.Options.MemoryMebibytes);
        var isIngress = path.StartsWith("ingress", StringComparison.Ordinal);
        string[] mode = path == "pipeline" ? ["--protocol", "http", "--fastest-lane", path] : ["--protocol", isIngress ? "http" : path];
        var load = new LateTransfers(path.EndsWith("http2", StringComparison.Ordinal), isAppHttp2: path == "http2", run.Time)
        {
            HasClientPerTransfer = path is "ingress-open" or "ingress-many-http2" or "ingress-open-http2",
            ConnectsFirst = path is "ingress-open" or "ingress-open-http2",
        };
        await using var app = await load.StartAppAsync(appPort, cancel);
        using var source = new MemoryCgroup(run.Options.KonsulBin, run.Folder, limit);
        using var destination = new MemoryCgroup(run.Options.KonsulBin, run.Folder, limit);
        await using var api = await StartAsync(destination, isIngress ? "site" : "api", appPort);
        await using var web = await (isIngress ? StartIngressAsync() : StartCallerAsync());

        var (start, sourcePeak, destinationPeak) = (run.Time.GetTimestamp(), 0L, 0L);
        var running = load.RunAsync(new Uri($"{(isIngress ? "https" : "http")}://127.0.0.1:{outbound}"), count, isUpload, cancel);
        while (!running.IsCompleted)
        {
            (sourcePeak, destinationPeak) = (Math.Max(sourcePeak, source.UsedBytes), Math.Max(destinationPeak, destination.UsedBytes));
            await Task.Delay(TimeSpan.FromMilliseconds(20), run.Time, cancel);
        }

        // A proxy can also die of the cleanup after its clients have failed.
        var duration = run.Time.GetElapsedTime(start);
        await Task.Delay(TimeSpan.FromSeconds(3), run.Time, cancel);
        return
        [
            Row("proxies killed", "", new[] { web, api }.Count(p => p.HasExited), "0"),
            .. (await running).CountBy(o => o).Select(o => Row(o.Key, "transfers", o.Value, o.Key == "complete" ? $"{count}" : "0")),
            Row("source peak, with sockets", "MiB", sourcePeak / 1048576.0, $"< {limit}"),
            Row("destination peak, with sockets", "MiB", destinationPeak / 1048576.0, $"< {limit}"),
            Row("CPU of both", "s", (ProcStat.CpuMicroseconds(web.Id) + ProcStat.CpuMicroseconds(api.Id)) / 1e6, null),
            Row("duration", "s", duration.TotalSeconds, null),
        ];

        FigureRow Row(string figure, string unit, double value, string? wanted) =>
            new($"{name}: {figure}", unit, Spread.Of([value]), wanted);

        async Task<ProgramProcess> StartCallerAsync()
        {
            var caller = await StartAsync(source, "web", FreePorts.Next(), "--upstream", $"api:{outbound}");
            await Http.WaitForAsync(caller, new Uri($"http://127.0.0.1:{outbound}/"), TimeSpan.FromSeconds(30), run.Time, cancel);
            return caller;
        }

        async Task<ProgramProcess> StartIngressAsync()
        {
            var defaults = JsonNode.Parse("""{"Kind": "service-defaults", "Name": "site", "Protocol": "http"}""");
            await run.Server.PutAsync("config", defaults, cancel);
            await run.Server.PutAsync("config", JsonNode.Parse($$"""
                {"Kind": "ingress-gateway", "Name": "edge", "Listeners": [{
                  "Port": {{outbound}}, "Protocol": "http", "TLS": {"Enabled": true},
                  "Services": [{"Name": "site", "Hosts": ["{{LateTransfers.Host}}"]}]
                }]}
                """), cancel);
            string[] role = ["--kind", "ingress", "--service", "edge", "--listen", "0.0.0.0"];
            return (await KonsulSidecar.StartGatewayAsync(source.Bin, run.Folder, "edge", run.Server, role, run.Time, cancel)).Process;
        }

        async Task<ProgramProcess> StartAsync(MemoryCgroup cgroup, string service, int port, params string[] arguments) =>
            (await KonsulSidecar.StartAsync(
                cgroup.Bin, run.Folder, service, run.Server,
                ["--service", service, "--service-port", $"{port}", "--inbound-addr", "127.0.0.1:0", .. mode, .. arguments],
                run.Time, cancel)).Process;
    }
}
