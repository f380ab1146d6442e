using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using static Konsul.Mesh.EndToEnd.Tests.Monitoring.PrometheusProcess;

namespace Konsul.Mesh.EndToEnd.Tests.Monitoring;

/// <summary>Every query that ships in a dashboard, a rule or the guide, evaluated by Prometheus on the metrics of real programs.</summary>
public sealed partial class DashboardAndRuleTests : IClassFixture<MonitoredMesh>
{
    private static readonly string[] Services = ["api", "web", "db"];

    private static readonly JsonNode[] Dashboards =
        [.. Directory.GetFiles(Deployed("grafana"), "*.json").Select(file => JsonNode.Parse(File.ReadAllText(file))!)];

    private readonly MonitoredMesh _mesh;

    public DashboardAndRuleTests(MonitoredMesh mesh)
    {
        Assert.SkipUnless(MonitoredMesh.CanRun, "the Debian packages prometheus and redis-server are needed");
        _mesh = mesh;
    }

    private PrometheusProcess Prometheus => _mesh.Prometheus;

    [Fact]
    public Task Dashboards_EveryPanelAndVariable_HasData()
    {
        Assert.Equal(4, Dashboards.Select(d => (string?)d["uid"]).Distinct().Count());
        List<(string, string[])> queries = [];
        foreach (var dashboard in Dashboards)
        {
            var (text, variables) = (dashboard.ToJsonString(), Items(dashboard["templating"]!["list"]).ToList());
            Assert.Empty(Groups(Variable(), text).Except(variables.Select(v => (string)v["name"]!)));
            Assert.Empty(Groups(Link(), text).Except(Dashboards.Select(d => (string)d["uid"]!)));
            queries.AddRange(
                from variable in variables
                where (string?)variable["type"] == "query"
                let parts = LabelValues().Match((string)variable["query"]!).Groups
                select ($"count by ({parts[2]}) ({parts[1]})", new[] { parts[2].Value }));
            queries.AddRange(
                from panel in Items(dashboard["panels"])
                where (string?)panel["type"] != "row"
                from target in panel["targets"]!.AsArray()
                let columns = Items(panel["transformations"]).SelectMany(t => t["options"]!["renameByName"] as JsonObject ?? [])
                let labels = columns.Select(c => c.Key).Where(c => !c.StartsWith("Value #", StringComparison.Ordinal))
                select ((string)target["expr"]!, labels.Concat(Groups(ShownLabel(), (string?)target["legendFormat"] ?? "")).ToArray()));
        }

        return AssertDataAsync(queries);
    }

    [Fact]
    public async Task Rules_WithoutTheirThresholds_HaveData()
    {
        var rules = await RulesAsync();

        Assert.All(rules.Where(IsAlert), alert => Assert.Equal(["fix", "summary"], alert["annotations"]!.AsObject().Select(a => a.Key)));

        // A version is rejected only after a whole trial.
        var withSeries = rules.Where(rule => !((string)rule["query"]!).Contains("konsul_deployment_held", StringComparison.Ordinal));
        await AssertDataAsync(withSeries.Select(rule => (
            IsAlert(rule) ? Threshold().Replace((string)rule["query"]!, "") : (string)rule["query"]!,
            Groups(ShownLabel(), (string?)rule["annotations"]?["summary"] ?? "").ToArray())));
        Assert.All(await RulesAsync(), rule => Assert.True(rule["lastError"] is null, rule.ToJsonString()));
    }

    [Fact]
    public async Task Alerts_InPromtool_AreQuietAndThenFire()
    {
        var file = Path.Combine(Programs.Root, "tests/e2e/Konsul.Mesh.EndToEnd.Tests/Monitoring/rules.test.yml");

        await PromtoolAsync($"test rules '{file}'");

        var cases = await File.ReadAllTextAsync(file);
        var alerts = (await RulesAsync()).Where(IsAlert);
        Assert.All(alerts, a => Assert.Contains($"alertname=\"{a["name"]}\"", cases, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Guide_EveryQuery_HasData()
    {
        var guide = await File.ReadAllTextAsync(Path.Combine(Programs.Root, "docs/guides/monitoring.md"));

        await AssertDataAsync(Groups(GuideQuery(), guide).Select(query => (query, Array.Empty<string>())));
    }

    [Theory]
    [InlineData("sum(konsul_raft_leadr) or vector(0)", "no series matches konsul_raft_leadr")]
    [InlineData("konsul_raft_leader{regoin=~\".*\"}", "konsul_raft_leader{regoin=~\".*\"} has no label regoin")]
    [InlineData("sum by (regoin) (konsul_raft_leader)", "no label regoin")]
    public Task Query_WithAMisspelledName_IsFound(string query, string expected) => _mesh.UntilAsync(expected, async () =>
        await Prometheus.FindProblemAsync(query, []) is var found && found == expected ? null : $"{found}");

    [Theory]
    // With 5 ms as the lowest bucket, a median could not be below 2.5 ms. The proxy rejects these requests without calling the app.
    [InlineData("""
        histogram_quantile(0.5, konsul_mesh_request_duration_seconds_bucket{reporter="destination", response_flags="RL"}) < bool 0.0025
        """, 1)]
    [InlineData("""
        konsul_mesh_response_body_size_bytes_sum{reporter="destination", destination_service="web"}
        / konsul_mesh_response_body_size_bytes_count
        """, MonitoredMesh.StreamedBytes)]
    [InlineData("""count(konsul_mesh_requests_total{reporter="source", http_response_status_code="403", response_flags="INT"})""", 1)]
    [InlineData("""count(konsul_mesh_requests_total{reporter="source", http_response_status_code="429", response_flags="RL"})""", 1)]
    [InlineData("""count(konsul_mesh_tcp_sent_bytes_total{datacenter="dc1", destination_datacenter="dc2"} > 0)""", 1)]
    [InlineData("""konsul_datacenter_up{datacenter="dc2"} and on (instance) up{datacenter="dc1"}""", 1)]
    [InlineData("""konsul_cluster_replication_lag_seconds{dc="dc2"}""", 0)]
    [InlineData("""sum(konsul_service_instances{service_name="api"})""", 2)]
    [InlineData("""count(count by (config_version) (konsul_proxy_config_info{service_name="api"}))""", 1)]
    public Task Metric_OfTheKnownTraffic_HasItsExactValue(string query, double expected) => AssertValueAsync(query, expected);

    [Theory]
    [InlineData("v1", 0)]
    [InlineData("v2", 1)]
    public Task CanaryPanel_ShowsTheErrorRatioOfEachSubset(string subset, double expected)
    {
        var panel = Dashboards.SelectMany(d => Items(d["panels"])).Single(p => (string?)p["title"] == "Error ratio by subset");
        var query = Interpolate((string)panel["targets"]![0]!["expr"]!, "api");
        return AssertValueAsync($"round({query}, 0.001) and on (destination_subset) {{destination_subset=\"{subset}\"}}", expected);
    }

    [Fact]
    public async Task Federation_WithTheSampleSelectors_KeepsTheTargetLabels()
    {
        await PromtoolAsync($"check config '{Deployed("prometheus/prometheus.yml")}' '{Deployed("prometheus/federate.yml")}'");
        var selectors = Groups(Quoted(), await File.ReadAllTextAsync(Deployed("prometheus/federate.yml")));
        var path = "/federate?" + string.Join('&', selectors.Select(s => $"match[]={Uri.EscapeDataString(s)}"));
        var (port, datacenter) = _mesh.Targets[^1];
        var series = $"up{{datacenter=\"{datacenter}\",instance=\"127.0.0.1:{port}\",job=\"konsul-proxy\",zone=\"a\"}} 1";

        await _mesh.UntilAsync(series, async () => await Prometheus.Http.GetStringAsync(path) is var page
            && page.Contains(series, StringComparison.Ordinal) && page.Contains("konsul:requests:rate5m{", StringComparison.Ordinal)
            ? null : "not federated");
    }

    [Fact]
    public Task Prometheus_ScrapesBothPages_AndFindsTheLeader() => _mesh.UntilAsync("both pages report the leader", async () =>
        await Prometheus.QueryAsync("konsul_raft_leader == 1 and on (instance) agent_api_raft_leader == 1") is [_] ? null : "no series");

    [Fact]
    public async Task Pages_OfEveryProgram_PassPromtool()
    {
        using var folder = new TemporaryFolder();
        foreach (var (port, _) in _mesh.Targets)
        {
            await File.WriteAllTextAsync(folder.File("page"), await Prometheus.Http.GetStringAsync($"http://127.0.0.1:{port}/metrics"));
            await PromtoolAsync($"check metrics < '{folder.File("page")}'");
        }
    }

    private static IEnumerable<JsonNode> Items(JsonNode? list) => list?.AsArray().OfType<JsonNode>() ?? [];

    private static IEnumerable<string> Groups(Regex regex, string text) => regex.Matches(text).Select(match => match.Groups[1].Value);

    private static bool IsAlert(JsonNode rule) => (string?)rule["type"] == "alerting";

    private static string Interpolate(string query, string service) => Variable().Replace(query, match => match.Groups[1].Value switch
    {
        "service" => service,
        "namespace" => "default",
        _ => ".+",
    }).Replace("$__rate_interval", "1m", StringComparison.Ordinal);

    private static async Task PromtoolAsync(string arguments)
    {
        await using var promtool = ProgramProcess.Start("promtool", "/bin/sh", ["-c", $"promtool {arguments}"]);
        Assert.True(await promtool.WaitForExitAsync(Eventually.DefaultTimeout) == 0, promtool.Output);
    }

    private async Task<List<JsonNode>> RulesAsync()
    {
        List<JsonNode> rules = [];
        await Eventually.HoldsAsync("the rules are loaded", async () =>
            (rules = [.. Items((await Prometheus.GetAsync("rules"))["groups"]).SelectMany(group => Items(group["rules"]))]).Count > 0);
        return rules;
    }

    private Task AssertValueAsync(string query, double expected) => _mesh.UntilAsync($"{query} is {expected}", async () =>
    {
        var result = await Prometheus.QueryAsync(query);
        return result is [var only] && only.Value == expected ? null : string.Join(' ', result);
    });

    /// <summary>A query with <c>$service</c> needs data for one service, because none speaks both HTTP and TCP.</summary>
    private Task AssertDataAsync(IEnumerable<(string Query, string[] Shown)> queries)
    {
        var pending = queries.ToList();
        Assert.True(pending.Count > 5);
        return _mesh.UntilAsync("every query has data", async () =>
        {
            if (await Prometheus.QueryAsync("konsul:errors:ratio5m") is [])
                return "the rules have not recorded any traffic";
            List<string> problems = [];
            foreach (var item in pending.ToList())
            {
                List<string?> found = [];
                var variants = Services.Select(service => Interpolate(item.Query, service)).Distinct();
                foreach (var query in variants.TakeWhile(_ => !found.Contains(null)))
                    found.Add(await Prometheus.FindProblemAsync(query, item.Shown));
                if (found.Contains(null))
                    pending.Remove(item);
                else
                    problems.Add($"{found[0]} in {item.Query}");
            }

            return problems.Count == 0 ? null : string.Join('\n', problems);
        });
    }

    [GeneratedRegex(@"\$\{?([a-z]+)")]
    private static partial Regex Variable();

    [GeneratedRegex(@"/d/([\w-]+)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^label_values\((.+), (\w+)\)$")]
    private static partial Regex LabelValues();

    /// <summary>In a Grafana legend or an alert's annotation.</summary>
    [GeneratedRegex(@"\{\{(?: \$labels\.)?(\w+) ?\}\}")]
    private static partial Regex ShownLabel();

    /// <summary>An exception keeps its condition, without which it would exclude every series.</summary>
    [GeneratedRegex(@"(?<! unless .*) (==|<|>) [\d.e+]+")]
    private static partial Regex Threshold();

    /// <summary>The last cell of a table row, if it is a call or a recorded series.</summary>
    [GeneratedRegex(@"\| `((?:\w+ ?(?:\(|by )|konsul:)[^`]+)` \|$", RegexOptions.Multiline)]
    private static partial Regex GuideQuery();

    [GeneratedRegex(@"'(\{[^']+\})'")]
    private static partial Regex Quoted();
}
