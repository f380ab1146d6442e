using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The same lookups from ten hosts, straight to the server and through node agents; then the agents' latency and memory.</summary>
internal sealed class AgentFigures(PartRun run, CancellationToken cancel) : IAsyncDisposable
{
    private const int Hosts = 10;
    private const int Services = 500;
    private const int PerHost = Services / Hosts;
    private const int Seconds = 60;
    private const int ChangesPerSecond = 2;

    private readonly List<(ProgramProcess Process, Uri Api)> _agents = [];
    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false, AutomaticDecompression = DecompressionMethods.GZip });
    private int _changes;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var figures = new AgentFigures(run, cancel);
        return await figures.MeasureAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_agents.Select(agent => agent.Process.DisposeAsync().AsTask()));
        _http.Dispose();
    }

    private static FigureRow Row(string name, string unit, string? goal, params IEnumerable<double> values) =>
        new(name, unit, Spread.Of(values), goal);

    private static string Lookup(int service) => $"/v1/health/service/svc-{service % Services}?passing";

    private static double Resident(int pid) =>
        File.ReadLines($"/proc/{pid}/status").Where(line => line.StartsWith("VmRSS", StringComparison.Ordinal))
        .Sum(line => double.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture)) / 1024;

    private async Task<FigureRow[]> MeasureAsync()
    {
        using var tls = new CountingRelay(IPEndPoint.Parse(run.Server.Grpc).Port);
        using var plain = new CountingRelay(run.Server.Api.Port);
        for (var host = 0; host < Hosts; host++)
            await StartAgentAsync(host, tls.Port);
        for (var instance = 0; instance < 2 * Services; instance++)
        {
            var service = new { Name = $"svc-{instance / 2}", Port = 8080, Check = new { TTL = "1h", Status = "passing" } };
            await PutAsync(new Uri(_agents[instance % Hosts].Api, "/v1/agent/service/register"), service);
        }

        // The agents own the instances in both runs. Their heartbeats and updates count only against them.
        var direct = await LoadAsync(_ => new Uri($"http://127.0.0.1:{plain.Port}"), plain, lookupsOnly: true);
        var cached = await LoadAsync(host => _agents[host].Api, tls, lookupsOnly: false);
        var (node, edge) = (_agents[..^1], _agents[^1]);
        var loaded = node.ConvertAll(agent => ProcStat.PrivateBytes(agent.Process.Id) / 1e6);
        var loadedEdge = Resident(edge.Process.Id);
        foreach (var agent in _agents)
        {
            for (var service = 0; service < Services; service++)
                await _http.GetByteArrayAsync(new Uri(agent.Api, Lookup(service)), cancel);
        }

        var (hit, server) = (P99(_agents[0].Api), P99(run.Server.Api));
        P99(edge.Api);
        return
        [
            Row("Server requests through agents, fewer than direct", "%", "at least 90", 100 - (100 * cached.Requests / direct.Requests)),
            Row("Bytes through agents, fewer than direct", "%", "at least 80", 100 - (100 * cached.Bytes / direct.Bytes)),
            Row("Cached lookup, p99", "ms", "under 1", hit),
            Row("Cached lookup against the server's, p99", "x", null, hit / server),
            Row($"Agent with {PerHost} watches, private memory", "MB", "under 30", loaded),
            Row($"Agent with {Services} watches, private memory", "MB", "under 30", node.Select(
                a => ProcStat.PrivateBytes(a.Process.Id) / 1e6)),
            Row($"Edge agent with {PerHost} watches, resident", "MiB", "under 50", loadedEdge),
            Row($"Edge agent with {Services} watches, resident", "MiB", "under 50", Resident(edge.Process.Id)),
        ];
    }

    private async Task StartAgentAsync(int host, int serverPort)
    {
        var (folder, deadline) = (Path.Combine(run.Folder, $"agent-{host}"), TimeSpan.FromSeconds(30));
        var process = ProgramProcess.StartMeasured("agent", Path.Combine(run.Options.KonsulBin, "konsul-proxy"),
        [
            "agent", $"--server=127.0.0.1:{serverPort}", $"--node=host-{host}", $"--cache-dir={folder}", $"--ports-file={folder}.json",
            "--agent-addr=127.0.0.1:0", "--dns-addr=127.0.0.1:0",
            "--grpc-addr=127.0.0.1:0", $"--mode={(host == Hosts - 1 ? "edge" : "node")}",
        ]);
        _agents.Add((process, run.Server.Api));
        var ports = await PortsFile.ReadPromptlyAsync($"{folder}.json", process, ["agent", "dns"], deadline, cancel);
        _agents[^1] = (process, new Uri($"http://127.0.0.1:{ports["agent"]}"));
        await Http.WaitForAsync(process, new Uri(_agents[^1].Api, "/health/ready"), deadline, run.Time, cancel);
    }

    /// <summary>Each host looks up 50 services once a second, starting with an empty cache, while instances fail and recover.</summary>
    private async Task<(double Requests, double Bytes)> LoadAsync(Func<int, Uri> apiOf, CountingRelay relay, bool lookupsOnly)
    {
        var (requests, bytes) = (await ServerRequestsAsync(lookupsOnly), relay.Bytes);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), run.Time);
        for (var second = 0; second < Seconds; second++)
        {
            await Task.WhenAll(Enumerable.Range(0, Hosts).Select(async host =>
            {
                for (var i = 0; i < PerHost; i++)
                    await _http.GetByteArrayAsync(new Uri(apiOf(host), Lookup((host * PerHost) + i)), cancel);
            }));
            for (var i = 0; i < ChangesPerSecond; i++, _changes++)
            {
                var (service, verb) = (_changes / 2 * 37 % Services, _changes % 2 == 0 ? "fail" : "pass");
                await PutAsync(new Uri(_agents[2 * service % Hosts].Api, $"/v1/agent/check/{verb}/service:svc-{service}"), new { });
            }

            await timer.WaitForNextTickAsync(cancel);
        }

        return (await ServerRequestsAsync(lookupsOnly) - requests, relay.Bytes - bytes);
    }

    /// <summary>Finished requests and open blocking queries.</summary>
    private async Task<double> ServerRequestsAsync(bool lookupsOnly) =>
        (await _http.GetStringAsync(new Uri(run.Server.Api, "/metrics"), cancel)).Split('\n')
        .Where(line => line.StartsWith("konsul_http_requests_total", StringComparison.Ordinal)
            ? !lookupsOnly || line.Contains("/v1/health/", StringComparison.Ordinal)
            : !lookupsOnly && line.StartsWith("konsul_http_blocking", StringComparison.Ordinal))
        .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    private double P99(Uri api)
    {
        using var connection = RawConnection.Open(api);
        var latencies = new Latencies();
        for (var i = 0; i < 20_000; i++)
        {
            var started = run.Time.GetTimestamp();
            connection.Send(Lookup(i));
            connection.Read();
            latencies.Add(run.Time.GetElapsedTime(started));
        }

        return latencies.Percentile(99);
    }

    private async Task PutAsync(Uri target, object body)
    {
        using var response = await _http.PutAsJsonAsync(target, body, cancel);
        if (!response.IsSuccessStatusCode)
            throw new BenchException($"PUT {target}: {await response.Content.ReadAsStringAsync(cancel)}");
    }
}
