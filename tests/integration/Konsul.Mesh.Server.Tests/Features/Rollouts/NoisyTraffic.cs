using System.Collections.Immutable;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>
/// Seeded calls in intervals of 5 s. Their rate, failure rates and latency each drift by a log-normal factor that is correlated over time.
/// About every ten minutes a burst fails up to 2 s of calls, and as often a pause makes an interval five times as slow.
/// </summary>
internal sealed class NoisyTraffic(Random random, double perSecond)
{
    private const double Correlation = 0.7;
    private const double IncidentsPerInterval = 1 / 120d;

    private readonly double[] _drift = new double[5];
    private double _spillover;

    public double ErrorRate { get; set; } = 0.001;

    public double DenialRate { get; set; }

    public double ClientErrorRate { get; set; }

    public double MedianSeconds { get; set; } = 0.02;

    public CallCounts Next()
    {
        var calls = (int)Math.Ceiling(5 * perSecond * Drift(0, sigma: 0.3));
        var (burst, early) =
            (random.NextDouble() < IncidentsPerInterval ? 0.4 * random.NextDouble() : 0, Math.Min(1, 4 * random.NextDouble()));
        var denied = Binomial(calls, DenialRate * Drift(1, sigma: 0.3));
        var errors = Binomial(calls - denied, (ErrorRate * (ErrorRate < 1 ? Drift(2, sigma: 0.3) : 1)) + (burst * early) + _spillover);
        _spillover = burst * (1 - early);
        var median = MedianSeconds * Drift(3, sigma: 0.15) * (random.NextDouble() < IncidentsPerInterval ? 5 : 1);
        var latency = new long[LatencyBuckets.Bounds.Length + 1];
        for (var i = 0; i < calls; i++)
            latency[~LatencyBuckets.Bounds.BinarySearch(median * Math.Exp(0.6 * Normal()))]++;
        return new(calls, errors, denied, Binomial(calls - denied - errors, ClientErrorRate * Drift(4, sigma: 0.3)), [.. latency]);
    }

    /// <summary>Sends each call to the canary with a probability, whatever its outcome.</summary>
    public (CallCounts Stable, CallCounts Canary) Split(CallCounts all, double share)
    {
        var (errors, denied, clientErrors) = (Part(all.Errors), Part(all.Denied), Part(all.ClientErrors));
        var successes = Part(all.Calls - all.Errors - all.Denied - all.ClientErrors);
        var calls = successes + errors + denied + clientErrors;
        var canary = new CallCounts(calls, errors, denied, clientErrors, [.. all.Latency.Select(Part)]);
        var stable = new CallCounts(
            all.Calls - canary.Calls, all.Errors - errors, all.Denied - denied, all.ClientErrors - clientErrors,
            [.. all.Latency.Zip(canary.Latency, (whole, part) => whole - part)]);
        return (stable, canary);

        long Part(long count) => Binomial((int)count, share);
    }

    /// <summary>Jumps from one success to the next.</summary>
    private int Binomial(int trials, double probability)
    {
        if (probability is <= 0 or >= 1)
            return probability <= 0 ? 0 : trials;
        var (successes, position) = (-1, 0d);
        for (; position <= trials; successes++)
            position += Math.Floor(Math.Log(1 - random.NextDouble()) / Math.Log(1 - probability)) + 1;
        return successes;
    }

    private double Normal() => Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(Math.Tau * random.NextDouble());

    private double Drift(int index, double sigma) =>
        Math.Exp(sigma * (_drift[index] = (Correlation * _drift[index]) + (Math.Sqrt(1 - (Correlation * Correlation)) * Normal())));
}
