namespace Konsul.Mesh.Proxy.Core.Configuration;

public sealed record PeakEwmaOptions
{
    /// <summary>The time constant with which an endpoint's slowness is forgotten. Default 10 s.</summary>
    public TimeSpan Decay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>An endpoint's assumed latency before its first response. Default 30 ms.</summary>
    public TimeSpan DefaultRtt { get; init; } = TimeSpan.FromMilliseconds(30);

    /// <summary>
    /// Lower latencies count as equal, so only active requests decide. Otherwise scheduling noise could starve an endpoint after one slow
    /// response. Default 5 ms.
    /// </summary>
    public TimeSpan NoiseFloor { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The number of initial samples that use the minimum instead of the peak, to discount a cold start. Default 5.</summary>
    public int WarmUpSamples { get; init; } = 5;

    /// <summary>The initial backoff after a connect failure; doubles up to <see cref="MaxBackoff"/>. Default 100 ms.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Default 10 s.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(10);
}
