using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Report;

/// <summary>One pair under one load; ratios are to the cheaper tuned HAProxy in the same round, if one was measured.</summary>
internal sealed record ReportRow(
    string Load, string Pair, Spread RequestsPerSecond, Spread CpuPerRequest, Spread P50, Spread P99, Spread OutboundBytes, Spread InboundBytes,
    Spread? CpuRatio, Spread? RateRatio, Spread? P99Ratio, Spread? OutboundCpuRatio, PathReport? OutboundPaths, PathReport? InboundPaths);

/// <summary>The data paths of one proxy: the fast path's share in each round, and the counts of all rounds.</summary>
internal sealed record PathReport(Spread FastPercent, PathCounters Total);

internal sealed record ReportPair(string Name, string Hop, string Settings, IReadOnlyList<string> Verified);

internal sealed record FigureRow(string Name, string Unit, Spread Value, string? Wanted)
{
    /// <summary>A progress line.</summary>
    public override string ToString() => FormattableString.Invariant($"{Name,-72} {Value.Median:0.##} {Unit} ({Value.Min:0.##}-{Value.Max:0.##})");
}

/// <summary>Everything one run found; written as JSON, shown as Markdown.</summary>
internal sealed record BenchReport(DateTimeOffset At, string Machine, int Rounds, double DurationSeconds)
{
    /// <summary>See <see cref="LimitsNote"/>.</summary>
    public required string Limits { get; init; }

    public List<ReportPair> Pairs { get; } = [];

    public List<string> Skipped { get; } = [];

    public List<string> Failed { get; } = [];

    public List<ReportRow> Rows { get; } = [];

    public List<FigureRow> Figures { get; } = [];

    public List<GoalRow> Goals { get; } = [];

    /// <summary>Runs a part of the benchmark. If it fails, records why and returns false.</summary>
    public async Task<bool> TryAsync(string name, Func<Task> work, TextWriter output, CancellationToken cancel)
    {
        try
        {
            await work();
            return true;
        }
        catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
        {
            Failed.Add($"{name}: {e.Message.Trim()}");
            await output.WriteLineAsync($"{name} FAILED: {e.Message.Trim()}", cancel);
            return false;
        }
    }
}
