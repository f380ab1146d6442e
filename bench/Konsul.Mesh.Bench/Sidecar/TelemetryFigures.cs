using System.Globalization;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Workloads;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>The overhead of traffic reports and tracing for a pair of sidecars.</summary>
internal static class TelemetryFigures
{
    private const int Connections = 64;
    private const int Paths = 1_000_000;
    private const string PathScript = """
        local path, id = nil, 0
        function init(args) path = args[1] end
        function request()
          id = id + 1
          return wrk.format("GET", (path:gsub("ID", id)))
        end
        """;

    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(1);

    /// <summary>
    /// CPU per request with reports and 1% tracing, divided by the same with neither. Both pairs are restarted <c>ROUNDS</c> times, because
    /// two processes differ a little even with equal settings.
    /// </summary>
    public static async Task<IReadOnlyList<FigureRow>> CpuAsync(PartRun run, CancellationToken cancel)
    {
        var certificates = await MeshCertificates.CreateAsync(Path.Combine(run.Folder, "certificates"), cancel);
        await using var app = await NginxApp.StartAsync(Path.Combine(run.Folder, "app"), run.Time, cancel);
        var port = FreePorts.Next();
        var sink = $"server {{ listen 127.0.0.1:{port}; client_max_body_size 0; return 200; }}";
        await using var collector = NginxPair.Start("collector", Path.Combine(run.Folder, "collector"), sink);
        string[] tracing = ["--trace-endpoint", $"http://127.0.0.1:{port}", "--trace-sample-ratio", "0.01"];

        // With a traceparent, the app and not the proxy would decide what is sampled.
        var get = (Http1Workload)WorkloadCatalog.Get("get", Connections);
        var load = new Http1Workload("untraced", Connections, () => get.CreateRequests().Select(request =>
            request with { Headers = [.. request.Headers.Where(h => !h.StartsWith("trace", StringComparison.Ordinal))] }));
        List<(double Off, double On)> rounds = [];
        List<double> sampled = [];
        for (var start = 0; start < run.Options.Rounds; start++)
        {
            var bin = run.Options.KonsulBin;
            var setup = new PairSetup(Path.Combine(run.Folder, $"{start}"), certificates, app.Port, run.Time);
            await using var off = await KonsulPair.StartAsync(
                bin, setup.For("off"), null, cancel, arguments: ["--report-traffic", "false"]);
            await using var server = await KonsulServer.StartAsync(bin, setup.Folder, run.Time, cancel);
            await using var on = await KonsulPair.StartAsync(bin, setup.For("on"), server, cancel, arguments: tracing);
            rounds.AddRange(await PairOverhead.AlternateAsync([off, on], load, run, cancel));
            sampled.Add(await SampledPercentAsync(on, cancel));
            var edges = await Http.Client.GetStringAsync(new Uri(server.Api, "mesh/traffic/edges"), cancel);
            if (!edges.Contains("\"web\"", StringComparison.Ordinal) || sampled[^1] == 0)
            {
                throw new BenchException("the sidecars sent no reports or no spans");
            }
        }

        return
        [
            new("CPU per request without reports and tracing", "µs", Spread.Of(rounds.Select(r => r.Off)), null),
            new("CPU per request with reports and 1% tracing", "µs", Spread.Of(rounds.Select(r => r.On)), null),
            new("requests with an exported span", "%", Spread.Of(sampled), null),
            new($"added CPU, mean of {rounds.Count} rounds with its 95% confidence interval", "%",
                PairOverhead.Of(rounds), "under 3%"),
        ];
    }

    /// <summary>The inbound sidecar's memory under load on one path, and then on a million.</summary>
    public static async Task<IReadOnlyList<FigureRow>> MemoryAsync(PairFigures pairs, CancellationToken cancel)
    {
        var script = Path.Combine(pairs.Run.Folder, "paths.lua");
        await File.WriteAllTextAsync(script, PathScript, cancel);
        await SendAsync("/users/me/orders");
        var (before, sent) = (pairs.Konsul.PrivateBytes().Inbound, 0L);
        while (sent < Paths)
        {
            sent += await SendAsync($"/users/{sent}-ID/orders/ID");
        }

        var after = pairs.Konsul.PrivateBytes().Inbound;
        return
        [
            new("private memory of the inbound sidecar, one path", "MB", Spread.Of([before / 1e6]), null),
            new("private memory of the inbound sidecar, after a million distinct paths", "MB", Spread.Of([after / 1e6]), "under 2 MB more"),
        ];

        async Task<long> SendAsync(string path) =>
            (await Wrk.ScriptAsync(pairs.Konsul.Address("/"), Connections, 6 * Sample, script, Body.Api.Path + path, cancel)).Requests;
    }

    private static async Task<double> SampledPercentAsync(KonsulPair pair, CancellationToken cancel)
    {
        var page = await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{pair.AdminPorts.Outbound}/metrics"), cancel);
        return 100 * Sum("konsul_proxy_trace_spans_total{result=\"exported\"") / Sum("konsul_proxy_lane_requests_total");

        double Sum(string series) => page.Split('\n').Where(line => line.StartsWith(series, StringComparison.Ordinal))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }
}
