using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>What a dashboard depends on in a Prometheus page: sample names, their labels and the types of their families.</summary>
internal static partial class MetricNames
{
    /// <summary>These series appear with their first event, which no scenario causes on purpose.</summary>
    private static readonly string[] Incidental =
    [
        "konsul_raft_proposals_refused_total", "konsul_raft_peer_dropped", "konsul_raft_peer_refused", "konsul_raft_peer_faults",
        "konsul_raft_peer_snapshot_bytes",
    ];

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
        return Eventually.HoldsAsync("every metric of the previous release is exposed", async () =>
        {
            var page = await scrape();
            var absent = Incidental.Where(prefix => !page.Contains($"\n{prefix}", StringComparison.Ordinal)).ToArray();
            var missing = string.Join(
                ", ", expected.Except(Parse(page)).Where(name => !absent.Any(p => name.StartsWith(p, StringComparison.Ordinal))));
            return missing.Length == 0 ? null : $"missing {missing}";
        });
    }

    [GeneratedRegex("""(?<name>\w+)="(\\.|[^"\\])*["]""")]
    private static partial Regex Label();
}
