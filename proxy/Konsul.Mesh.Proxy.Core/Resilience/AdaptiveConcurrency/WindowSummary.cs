namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>The calls that ended in one <see cref="SampleWindow"/>. All times are in seconds.</summary>
internal readonly record struct WindowSummary
{
    /// <summary>When the window ended.</summary>
    public required double End { get; init; }

    /// <summary>
    /// The lower quartile of the answered calls' latencies; null if there were none. A queue delays every call, so it raises this figure,
    /// whereas slow routes and long polls do not.
    /// </summary>
    public required double? Latency { get; init; }

    /// <summary>Answered calls per second.</summary>
    public required double Throughput { get; init; }

    /// <summary>Admitted calls per second.</summary>
    public required double ArrivalRate { get; init; }

    /// <summary>The fewest calls that were waiting for response headers at any moment.</summary>
    public required int Backlog { get; init; }

    /// <summary>The fraction of the calls that timed out, from 0 to 1.</summary>
    public required double TimeoutFraction { get; init; }

    /// <summary>The mean time for which those calls had waited.</summary>
    public required double Timeout { get; init; }
}
