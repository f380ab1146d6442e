namespace Konsul.Mesh.Bench.SlowReaders;

/// <summary>What the clients saw in one <see cref="SlowReaderCase"/>, and what the two proxies used.</summary>
/// <param name="Transfers">The outcome of each.</param>
/// <param name="SmallCalls">The outcome and duration of each call of another flow that was made beside the transfers.</param>
/// <param name="Source">The caller's sidecar or the ingress gateway.</param>
internal sealed record SlowReaderResult(
    string[] Transfers, (string Outcome, TimeSpan Duration)[] SmallCalls, ProxyUsage Source, ProxyUsage Destination, TimeSpan Duration)
{
    /// <summary>Small calls that have the transfers' own client address and destination.</summary>
    public required (string Outcome, TimeSpan Duration)[] SameFlow { get; init; }

    public IEnumerable<string> SmallOutcomes => SmallCalls.Concat(SameFlow).Select(call => call.Outcome);
}

/// <summary>One proxy under a memory limit.</summary>
internal sealed record ProxyUsage
{
    public required long LimitBytes { get; init; }

    /// <summary>The proxy's buffer budget before the load; 0 if it has found no limit.</summary>
    public required long BudgetBytes { get; init; }

    /// <summary>The highest sample. Includes socket buffers, but not the page cache.</summary>
    public required long PeakBytes { get; init; }

    /// <inheritdoc cref="Processes.MemoryCgroup.PeakBytes"/>
    public required long KernelPeakBytes { get; init; }

    public required long PeakSocketBytes { get; init; }

    /// <summary>How often the usage was about to exceed the limit. Null on cgroup v1, whose limit excludes socket buffers.</summary>
    public required long? LimitHits { get; init; }

    public required long OomKills { get; init; }

    /// <summary>Null while it runs.</summary>
    public required int? ExitCode { get; init; }

    public required double CpuSeconds { get; init; }

    /// <summary>The streams and connections that its overload protection has reset or refused.</summary>
    public required int ShedCount { get; init; }
}
