using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>Samples the two proxies of a pair with <c>perf</c>.</summary>
internal static partial class PairProfiler
{
    private const int TopSymbols = 30;

    /// <summary>Records the call stacks of a running load to <paramref name="path"/>.</summary>
    public static Task RecordAsync(ProxyPair pair, TimeSpan duration, string path, CancellationToken cancel) => PerfAsync(
        [
            "record", "-q", "-e", "cpu-clock", "-F", "2999", "-g", "--no-buildid", "--no-buildid-cache", "--no-bpf-event", "-o", path,
            "-p", $"{pair.Outbound.Id},{pair.Inbound.Id}", "--", "sleep", duration.TotalSeconds.ToString(CultureInfo.InvariantCulture),
        ], duration, cancel);

    /// <summary>Needs access to the kernel's tracepoints, which usually means root.</summary>
    /// <returns>Null if perf cannot count them.</returns>
    public static async Task<double?> CountSystemCallsAsync(int pid, TimeSpan duration, CancellationToken cancel)
    {
        string[] arguments = ["stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", $"{pid}", "--", "sleep", $"{duration.TotalSeconds:0}"];
        var result = await Tool.RunAsync("perf", arguments, duration + TimeSpan.FromSeconds(60), cancel);
        return double.TryParse(result.Error.Split(',')[0], CultureInfo.InvariantCulture, out var count) ? count : null;
    }

    /// <summary>Splits <paramref name="cpuPerRequest"/> by the samples' shares: into kernel, TLS and user code, and by symbol.</summary>
    public static async Task<string> SummarizeAsync(ProxyPair pair, string path, double cpuPerRequest, CancellationToken cancel)
    {
        var script = await PerfAsync(["script", "-i", path, "-G", "--no-inline", "-F", "pid,ip,sym,dso"], TimeSpan.Zero, cancel);
        var samples = SampleLine().Matches(script)
            .Select(m => (Pid: m.Groups["pid"].Value, Symbol: m.Groups["symbol"].Value, File: Path.GetFileName(m.Groups["file"].Value)))
            .ToArray();
        var text = new StringBuilder($"{path}: {samples.Length} samples; outbound is process {pair.Outbound.Id}\n");
        text.Append("   share   us/req  outbound  inbound\n");
        var areas = samples.GroupBy(s => Area(s.File)).OrderBy(g => g.Key, StringComparer.Ordinal);
        var symbols = samples.GroupBy(s => $"{s.Symbol} ({s.File})").OrderByDescending(g => g.Count()).Take(TopSymbols);
        foreach (var group in areas.Concat(symbols))
        {
            var (all, outbound) = (group.Count(), group.Count(s => s.Pid == $"{pair.Outbound.Id}"));
            var unit = cpuPerRequest / samples.Length;
            text.Append(CultureInfo.InvariantCulture, $"  {100.0 * all / samples.Length,5:0.0}% {all * unit,8:0.00} ");
            text.Append(CultureInfo.InvariantCulture, $"{outbound * unit,9:0.00} {(all - outbound) * unit,8:0.00}  {group.Key}\n");
        }

        return text.ToString();
    }

    private static string Area(string file) =>
        file.StartsWith("[kernel", StringComparison.Ordinal) ? "all kernel code"
        : file.StartsWith("libssl", StringComparison.Ordinal) || file.StartsWith("libcrypto", StringComparison.Ordinal) ? "all of OpenSSL"
        : "all other user code";

    private static async Task<string> PerfAsync(string[] arguments, TimeSpan duration, CancellationToken cancel)
    {
        var result = await Tool.RunAsync("perf", arguments, duration + TimeSpan.FromSeconds(60), cancel);
        return result.ExitCode == 0 ? result.Output : throw new BenchException($"perf {arguments[0]} failed: {result.Error}");
    }

    [GeneratedRegex(@"^ *(?<pid>\d+) +[0-9a-f]+ (?<symbol>.*) \((?<file>.*)\)$", RegexOptions.Multiline)]
    private static partial Regex SampleLine();
}
