using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>The parts of a Prometheus page that dashboards depend on: sample names, labels and family types.</summary>
internal static partial class MetricNames
{
    /// <summary>
    /// These series appear with their first event, which no scenario causes on purpose and which may happen to one release only. When
    /// absent, they must be in the metrics reference, which is generated from the declared families.
    /// </summary>
    private static readonly string[] Incidental =
    [
        "konsul_raft_proposals_refused_total", "konsul_raft_peer_dropped", "konsul_raft_peer_refused", "konsul_raft_peer_faults",
        "konsul_raft_peer_snapshot_bytes", "konsul_raft_forwarded_total", "konsul_raft_elections_total", "konsul_ca_rejected_total",
        "konsul_discovery_nacks_total", "konsul_log_dropped_total", "konsul_proxy_retries_total", "konsul_proxy_retries_refused_total",
        "konsul_proxy_hedges_total", "konsul_proxy_hedges_heard_total", "konsul_proxy_bounds_reached_total",
        "konsul_proxy_snapshot_rejected_total", "konsul_proxy_upstream_connect_failures_total", "konsul_proxy_upstream_ejections_total",
        "konsul_proxy_upstream_overflows_total", "konsul_overload_shed_total",
    ];

    /// <summary>The changelog has an upgrade step for each of these.</summary>
    private static readonly string[] Removed = ["konsul_proxy_buffer_waiting"];

    public static HashSet<string> Parse(string page)
    {
        HashSet<string> names = [];
        string? type = null;
        foreach (var line in page.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.StartsWith('#'))
            {
                type = line.StartsWith("# TYPE ", StringComparison.Ordinal) ? line.Split(' ')[3] : type;
                continue;
            }

            var name = line[..line.IndexOfAny(['{', ' '])];
            names.Add($"{name} ({type})");
            names.UnionWith(Label().Matches(line).Select(label => $"{name}{{{label.Groups["name"].Value}}}"));
        }

        return names;
    }

    /// <summary>Waits, because some series appear only after a background task has run.</summary>
    public static Task AssertExposedAsync(IReadOnlySet<string> expected, Func<Task<string>> scrape)
    {
        Assert.Contains(expected, name => name.StartsWith("konsul_", StringComparison.Ordinal));
        var reference = File.ReadAllText(Path.Combine(Programs.Root, "docs", "reference", "metrics.md"));
        Assert.All(Incidental, prefix => Assert.Contains($"| `{prefix}", reference, StringComparison.Ordinal));
        var changelog = File.ReadAllText(Path.Combine(Programs.Root, "CHANGELOG.md"));
        Assert.All(Removed, name => Assert.Contains($"Remove `{name}`", changelog, StringComparison.Ordinal));
        return Eventually.HoldsAsync("every metric of the previous release is exposed", async () =>
        {
            var page = await scrape();
            var absent = Incidental.Where(prefix => !page.Contains($"\n{prefix}", StringComparison.Ordinal)).Concat(Removed).ToArray();
            var missing = string.Join(
                ", ", expected.Except(Parse(page)).Where(name => !absent.Any(p => name.StartsWith(p, StringComparison.Ordinal))));
            return missing.Length == 0 ? null : $"missing {missing}";
        });
    }

    [GeneratedRegex("""(?<name>\w+)="(\\.|[^"\\])*["]""")]
    private static partial Regex Label();
}
