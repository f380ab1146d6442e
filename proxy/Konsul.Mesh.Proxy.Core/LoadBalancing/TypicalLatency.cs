namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// The moving geometric mean of an endpoint's latencies, which tells a slower endpoint from an unlucky one. A few slow calls multiply the
/// <see cref="PeakEwma"/> and hardly move this. Writers may race; a lost update costs one sample.
/// </summary>
/// <remarks>It keeps natural logarithms, so a ratio of latencies is a difference, and exponential decay is a subtraction.</remarks>
internal struct TypicalLatency
{
    /// <summary>The first samples weigh the same. From this many on, the mean is exponentially weighted.</summary>
    private const int Window = 16;

    /// <summary>Latencies within a factor of 1.5 count as equal.</summary>
    private static readonly double Tolerance = Math.Log(1.5);

    private float _mean;
    private float _latest;
    private int _samples;

    /// <param name="latency">Above 0.</param>
    public void Observe(double latency)
    {
        var sample = (float)Math.Log(latency);
        var samples = Math.Min(_samples + 1, Window);
        _mean += (sample - _mean) / samples;
        _latest = sample;
        _samples = samples;
    }

    /// <summary>
    /// Whether both this mean and the latest sample are clearly above the other's mean. An avoided endpoint gets few samples, so one quick
    /// response is enough to clear it. Only this side decays, or an endpoint that is seldom called would seem faster than the rest.
    /// </summary>
    /// <param name="age">The time since the latest sample, in time constants of the decay.</param>
    public readonly bool IsAbove(in TypicalLatency other, double age)
    {
        var atBest = Math.Min(_mean, _latest) - age;
        return _samples > 0 && other._samples > 0 && atBest > other._mean + Tolerance;
    }
}
