using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Monitoring;

/// <summary>A real Prometheus that runs the sample configuration and rules against other targets.</summary>
internal sealed partial class PrometheusProcess(ProgramProcess process, HttpClient http) : IAsyncDisposable
{
    private static readonly string[] Keywords = ["and", "or", "unless", "bool"];

    private readonly Dictionary<string, string[]> _labels = [];

    public HttpClient Http => http;

    public static string Deployed(string path) => Path.Combine(Programs.Root, "deploy", path);

    /// <param name="folder">Gets the configuration and the data.</param>
    /// <param name="jobs">The targets of each job of the sample, in its order. The first is also scraped at Consul's path.</param>
    public static PrometheusProcess Start(string folder, params (int Port, string Datacenter)[][] jobs)
    {
        var (port, job, file) = (FreePorts.Next(), 0, Path.Combine(folder, "prometheus.yml"));
        var sample = File.ReadAllText(Deployed("prometheus/prometheus.yml")).Replace("15s", "2s", StringComparison.Ordinal);
        File.Copy(Deployed("prometheus/rules.yml"), Path.Combine(folder, "rules.yml"));
        File.WriteAllText(file, Targets().Replace(sample, _ => string.Concat(jobs[job++].Select(
            t => $"      - {{targets: ['127.0.0.1:{t.Port}'], labels: {{datacenter: {t.Datacenter}, zone: a}}}}\n"))));

        // Keeps one series, renamed, so that the dashboards and rules do not count the server twice.
        File.AppendAllText(file, $$"""
              - job_name: consul
                metrics_path: /v1/agent/metrics
                params: {format: [prometheus]}
                static_configs: [{targets: ['127.0.0.1:{{jobs[0][0].Port}}']}]
                metric_relabel_configs:
                  - {source_labels: [__name__], regex: konsul_raft_leader, action: keep}
                  - {target_label: __name__, replacement: agent_api_raft_leader}
            """);
        var process = ProgramProcess.Start("prometheus", Programs.Find("prometheus")!,
            ["--config.file", file, "--storage.tsdb.path", Path.Combine(folder, "tsdb"), "--web.listen-address", $"127.0.0.1:{port}"]);
        return new(process, new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") });
    }

    public async Task<JsonNode> GetAsync(string path)
    {
        process.ThrowIfEnded();
        using var response = await http.GetAsync($"/api/v1/{path}");
        var body = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? JsonNode.Parse(body)!["data"]! : throw new HttpRequestException($"{path}: {body}");
    }

    /// <summary>The series that have a number.</summary>
    public async Task<List<(JsonObject Labels, double Value)>> QueryAsync(string query) =>
    [
        .. from series in (await GetAsync($"query?query={Uri.EscapeDataString(query)}"))["result"]!.AsArray()
           let text = (string)series["value"]![1]!
           where text is not ("NaN" or "+Inf" or "-Inf")
           select (series["metric"]!.AsObject(), double.Parse(text, CultureInfo.InvariantCulture)),
    ];

    /// <summary>
    /// Why a query is not backed by real series; null if it is. PromQL accepts unknown names, and <c>or</c> hides them, so each selector
    /// must match on its own and each label must exist.
    /// </summary>
    /// <param name="query">PromQL.</param>
    /// <param name="shown">Labels that its result must have.</param>
    public async Task<string?> FindProblemAsync(string query, IEnumerable<string> shown)
    {
        HashSet<string> known = [];
        foreach (Match selector in Selector().Matches(Grouping().Replace(StringArgument().Replace(query, ""), " ")))
        {
            if (Keywords.Contains(selector.Value))
                continue;
            if (!_labels.TryGetValue(selector.Value, out var labels))
            {
                var found = (await GetAsync($"labels?match[]={Uri.EscapeDataString(selector.Value)}")).AsArray();
                if (found.Count == 0)
                    return $"no series matches {selector.Value}";
                labels = [.. found.Select(label => (string)label!)];
            }

            if (Matcher().Matches(selector.Value).Select(m => m.Groups[1].Value).Except(labels).FirstOrDefault() is { } unknown)
                return $"{selector.Value} has no label {unknown}";
            known.UnionWith(_labels[selector.Value] = labels);
        }

        var result = await QueryAsync(query);
        var grouped = Grouping().Matches(query).SelectMany(m => m.Groups[1].Value.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries));
        var missing = grouped.Except(known).Concat(shown.Where(label => !result.Exists(r => r.Labels.ContainsKey(label)))).FirstOrDefault();
        if (known.Count > 0 && result.Count > 0 && missing is null)
            return null;

        // More series may have appeared by the next attempt.
        foreach (Match selector in Selector().Matches(query))
            _labels.Remove(selector.Value);
        return missing is null || result.Count == 0 ? "no data" : $"no label {missing}";
    }

    public ValueTask DisposeAsync()
    {
        http.Dispose();
        return process.DisposeAsync();
    }

    [GeneratedRegex(@"(?<=static_configs:\n)( {6}.*\n)+")]
    private static partial Regex Targets();

    [GeneratedRegex(@"\b(?:by|on|without|ignoring|group_left|group_right) ?\(([^)]*)\)")]
    private static partial Regex Grouping();

    [GeneratedRegex(@", ""[^""]*""")]
    private static partial Regex StringArgument();

    /// <summary>A name that is not a function, with its matchers; or matchers alone.</summary>
    [GeneratedRegex(@"(?>\b[a-zA-Z_][\w:]*)(?!\s*\()(\{[^}]*\})?|\{[^}]*\}")]
    private static partial Regex Selector();

    [GeneratedRegex("(\\w+)[=!][=~]?\"")]
    private static partial Regex Matcher();
}
