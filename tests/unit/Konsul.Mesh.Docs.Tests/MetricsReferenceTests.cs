using System.Text.RegularExpressions;
using Konsul.Mesh.Telemetry.Metrics;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests;

public sealed partial class MetricsReferenceTests
{
    private const string Proxy = "konsul-proxy";
    private const string Agent = "konsul-proxy agent";
    private const string Server = "konsul-server";
    private const string Both = "Both programs";

    private static readonly MetricRegistryOptions Limits = new();
    private static readonly MetricDescriptor[] All = DeclaredMetrics.Collect();

    private static readonly string Introduction = $"""
        # Metrics

        `konsul-proxy` serves `/metrics` on `--admin-addr`, and servers and node agents on their HTTP API. The format is Prometheus text,
        or OpenMetrics if `Accept` prefers it. A metric appears once it has a series, so unused features export little or nothing.

        - **Series cap.** A metric holds at most {Limits.MaxSeries:N0} label sets. Further ones are not exported and are counted in
          `konsul_metrics_series_dropped_total`.
        - **Expiry.** A labeled counter or histogram series that has not changed for {Limits.IdleAfter.TotalMinutes} minutes is not exported
          until it changes again. It may then restart from zero, which `rate()` treats as a counter reset. Gauges do not expire.
        - **Deleted upstreams.** A proxy with many series for its memory limit, over 4,096 at 64 MiB, drops those of deleted upstreams and
          departed callers before they expire.
        - **Compression.** The page is compressed with gzip if the request's `Accept-Encoding` allows it. Prometheus asks for
          that by default.
        - **Runtime.** Both programs also export the .NET runtime's `dotnet_*` metrics, such as GC, thread pool and exception counts.
        """;

    [Fact]
    public void MetricsPage_MatchesTheFamilies() =>
        AssertCurrent("metrics.md", [Introduction, .. Section(Proxy), .. Section(Agent), .. Section(Server), .. Section(Both)]);

    [Fact]
    public void MetricsPage_CoversEveryMetricInTheSource()
    {
        string[] folders = ["core", "ca", "proxy", "agent", "controlplane"];

        var declared = folders
            .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories))
            .SelectMany(file => Declaration().Matches(File.ReadAllText(file)))
            .Select(match => match.Groups["name"].Value);

        Assert.Equal(declared.Distinct().Order(StringComparer.Ordinal), All.Select(metric => metric.Name).Order(StringComparer.Ordinal));
    }

    private static string[] Section(string program) =>
    [
        $"## {program}",
        Table(
            ["Name", "Type", "Labels", "Description"],
            from metric in All
            where ProgramOf(metric.Name) == program
            let type = metric.Kind.ToString().ToLowerInvariant()
            select new[] { Code(metric.ExposedName), type, Code(metric.LabelNames), Prose(metric.Help) }),
    ];

    private static string ProgramOf(string name) => name.Split('.') switch
    {
        ["konsul", "proxy" or "mesh", ..] => Proxy,
        ["konsul", "agent", ..] => Agent,
        ["konsul", "build" or "log" or "metrics", ..] or ["process", ..] => Both,
        _ => Server,
    };

    /// <summary>A metric's name, followed by its unit and help text.</summary>
    [GeneratedRegex("""
        "(?!konsul\.io")(?<name>(konsul|process)\.[a-z_.]+)",\s+"[^"]*",\s+"
        """)]
    private static partial Regex Declaration();
}
