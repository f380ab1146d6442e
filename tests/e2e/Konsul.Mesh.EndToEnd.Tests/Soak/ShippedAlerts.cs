using System.Globalization;
using System.Text.RegularExpressions;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.EndToEnd.Tests.Monitoring;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>A real Prometheus with the shipped rules, in which each minute of a window or a delay lasts three seconds.</summary>
internal sealed partial class ShippedAlerts(PrometheusProcess prometheus) : IAsyncDisposable
{
    private const int SecondsPerMinute = 3;

    public static ShippedAlerts Start(Deployment deployment)
    {
        Assert.SkipWhen(Programs.Find("prometheus") is null, "prometheus is not installed");
        var hosts = deployment.Hosts;
        var rules = File.ReadAllText(PrometheusProcess.Deployed("prometheus/rules.yml"));
        File.WriteAllText(
            hosts.PathOf("rules.yml"),
            Minutes().Replace(rules, minutes => $"{SecondsPerMinute * int.Parse(minutes.ValueSpan[..^1], CultureInfo.InvariantCulture)}s"));

        var targets = Deployment.Servers.Concat(Deployment.Workloads).Select(unit => $"'{hosts[unit].At(Deployment.PortOf(unit))}'");
        File.WriteAllText(hosts.PathOf("prometheus.yml"), $$"""
            global: {scrape_interval: 2s, evaluation_interval: 2s}
            rule_files: [rules.yml]
            scrape_configs:
              - job_name: mesh
                authorization: {credentials: {{Deployment.RootToken}}}
                static_configs: [{targets: [{{string.Join(", ", targets)}}]}]
            """);

        var address = $"127.0.0.1:{FreePorts.Next()}";
        string[] files = ["--config.file", hosts.PathOf("prometheus.yml"), "--storage.tsdb.path", hosts.PathOf("tsdb")];
        var process = ProgramProcess.Start("prometheus", Programs.Find("prometheus")!, [.. files, "--web.listen-address", address]);
        return new ShippedAlerts(new PrometheusProcess(process, new HttpClient { BaseAddress = new Uri($"http://{address}") }));
    }

    /// <summary>The names of the alerts that fire now. Throws unless every program is being scraped.</summary>
    public async Task<List<string>> FiringAsync()
    {
        Assert.Equal(Deployment.Servers.Length + Deployment.Workloads.Length, (await prometheus.QueryAsync("up")).Count);
        var firing = await prometheus.QueryAsync("""count by (alertname) (ALERTS{alertstate="firing"})""");
        return firing.ConvertAll(alert => (string)alert.Labels["alertname"]!);
    }

    public ValueTask DisposeAsync() => prometheus.DisposeAsync();

    [GeneratedRegex(@"(?<=for: |\[)\d+m\b")]
    private static partial Regex Minutes();
}
