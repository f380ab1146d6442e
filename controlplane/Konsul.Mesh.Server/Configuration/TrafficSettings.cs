using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>How proxies report traffic, and how much of it a server keeps.</summary>
internal sealed record TrafficSettings
{
    public static OptionSpec[] Options { get; } =
    [
        OptionSpec.Duration("traffic-report-interval", "How often proxies report traffic, 100ms to 30s; the same on all servers", "5s"),
        OptionSpec.Duration("traffic-retention", "How long observed calls are kept for intention rehearsal, 1m to 2160h", "24h"),
        OptionSpec.Integer(
            "traffic-memory-mib", "Memory limit for traffic statistics and observed calls, in MiB; breakdowns may use a third more",
            96, 4, 16_384),
    ];

    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan Retention { get; init; } = TimeSpan.FromHours(24);

    public long MemoryBytes { get; init; } = 96L << 20;

    /// <summary>In a very large mesh a report sums up to four intervals, as long as they take no more than 20 s.</summary>
    public int MaxIntervalsPerReport => Math.Clamp((int)(TimeSpan.FromSeconds(20) / ReportInterval), 1, 4);

    public TimeSpan LongestReportPeriod => MaxIntervalsPerReport * ReportInterval;

    /// <summary>The <see cref="SilenceAfter"/> of a proxy that reports every interval.</summary>
    public TimeSpan Silence => SilenceAfter(ReportInterval);

    /// <summary>After this long without a report a proxy is silent. It allows for a reconnect and for the hop between servers.</summary>
    /// <param name="period">The time between the proxy's reports.</param>
    public static TimeSpan SilenceAfter(TimeSpan period) => (3 * period) + TimeSpan.FromSeconds(5);

    /// <exception cref="StartupException">Usage (64): a duration is out of range.</exception>
    public static TrafficSettings From(OptionValues values) => new()
    {
        ReportInterval = values.Duration("traffic-report-interval") is { TotalMilliseconds: >= 100 and <= 30_000 } interval
            ? interval
            : throw new StartupException(ExitCode.Usage, "--traffic-report-interval must be between 100ms and 30s"),
        Retention = values.Duration("traffic-retention") is { TotalMinutes: >= 1, TotalHours: <= 2160 } retention
            ? retention
            : throw new StartupException(ExitCode.Usage, "--traffic-retention must be between 1m and 2160h"),
        MemoryBytes = (long)values.Integer("traffic-memory-mib") << 20,
    };
}
