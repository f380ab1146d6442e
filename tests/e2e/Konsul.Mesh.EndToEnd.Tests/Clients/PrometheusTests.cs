using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>A real Prometheus reads both pages of a server, as those who come from Consul have set theirs up.</summary>
public sealed class PrometheusTests
{
    [Fact]
    public async Task Prometheus_ScrapesBothPages_AndFindsTheLeader()
    {
        Assert.SkipUnless(Programs.Find("prometheus") is not null, "the Debian package prometheus is needed");
        await using var agent = await AgentProcess.StartAsync();
        using var folder = new TemporaryFolder();
        var port = FreePorts.Next();
        await File.WriteAllTextAsync(folder.File("prometheus.yml"), $$"""
            global: { scrape_interval: 5s, scrape_timeout: 5s }
            scrape_configs:
              - job_name: konsul
                static_configs: [{ targets: ["127.0.0.1:{{agent.HttpPort}}"] }]
              - job_name: consul
                metrics_path: /v1/agent/metrics
                params: { format: [prometheus] }
                static_configs: [{ targets: ["127.0.0.1:{{agent.HttpPort}}"] }]
            """);
        await using var prometheus = ProgramProcess.Start("prometheus", Programs.Find("prometheus")!,
        [
            "--config.file", folder.File("prometheus.yml"), "--storage.tsdb.path", folder.File("data"), "--web.listen-address", $"127.0.0.1:{port}",
        ]);
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

        await Eventually.HoldsAsync("both pages tell who leads", async () =>
        {
            prometheus.ThrowIfEnded();
            using var answer = JsonDocument.Parse(await http.GetStringAsync("/api/v1/query?query=konsul_raft_leader==1"));
            var jobs = answer.RootElement.GetProperty("data").GetProperty("result").EnumerateArray()
                .Select(r => r.GetProperty("metric").GetProperty("job").GetString()).Order(StringComparer.Ordinal);
            return jobs.SequenceEqual(["consul", "konsul"]);
        }, TimeSpan.FromMinutes(2));
    }
}
