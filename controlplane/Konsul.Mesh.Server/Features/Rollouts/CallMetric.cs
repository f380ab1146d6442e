using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>One way in which calls can be bad, as a proportion of calls.</summary>
/// <param name="Outcome">What happened to the bad calls, such as "failed".</param>
/// <param name="MinRise">The least rise that is a regression.</param>
internal sealed record CallMetric(string Name, string Outcome, double MinRise, Func<CallCounts, Proportion> Of)
{
    public const string Errors = "errors";
    public const string Latency = "latency";
    public const string Retries = "retries";

    private const double MinLatencyRiseSeconds = 0.02;

    /// <summary>For an outcome that depends on what callers ask for, which changes over time but is the same for both subsets.</summary>
    public double MinRiseBetweenSubsets { get; init; } = MinRise;

    /// <summary>Whether it measures how long calls take.</summary>
    public bool IsDuration { get; init; }

    /// <summary>Whether no caller can have wanted the outcome.</summary>
    public bool IsFailure { get; init; }

    /// <summary>Whether one event, such as a pause or a crash, can make all calls of an interval bad.</summary>
    public bool ComesInWaves { get => field || IsDuration; init; }

    /// <summary>The order is stored in <see cref="Baseline.Dispersion"/>, so a new metric goes last.</summary>
    public static CallMetric[] AllFor(CallCounts baseline) =>
    [
        new(Errors, "failed", 0.01, c => OfAdmitted(c, c.Errors)) { IsFailure = true },
        new("denials", "were denied", 0.01, c => new(c.Denied, c.Calls)),
        new("client-errors", "were rejected as client errors", 0.1, c => OfAdmitted(c, c.ClientErrors)) { MinRiseBetweenSubsets = 0.02 },
        SlowerThan(baseline, quantile: 0.5, minRise: 0.4),
        SlowerThan(baseline, quantile: 0.95, minRise: 0.1),
        new("unanswered", "got no response in time", 0.01, c => OfAdmitted(c, c.Outcomes.Unanswered)) { IsFailure = true },
        new("unfinished", "did not end in time", 0.02, c => OfAdmitted(c, c.Outcomes.Unfinished)) { IsDuration = true },

        // With the errors, so that a change which adds retries to a failing service leaves this metric as it was.
        new(Retries, "failed or needed a retry", 0.01, c => OfAdmitted(c, c.Errors + c.Outcomes.Retried)),
        new("redirects", "were redirected", 0.1, c => OfAdmitted(c, c.Outcomes.Redirects)) { MinRiseBetweenSubsets = 0.02 },
        SlowerThan(baseline, quantile: 0.99, minRise: 0.03),
        new("unrouted", "matched no host or route", 0.02, c => new(c.Outcomes.Unrouted, c.Calls + c.Outcomes.Unrouted)),

        // Among the relayed connections alone, which plain requests would dilute. An interval may end more of them than it begins.
        new("cut", "were cut off", 0.02, c => new(c.Outcomes.Cut, Math.Max(c.Outcomes.Relayed, c.Outcomes.Cut)))
        {
            IsFailure = true,
            ComesInWaves = true,
        },
    ];

    /// <summary>The share of calls that did not get what they asked for, for any reason.</summary>
    public static double Failed(CallCounts c) =>
        new Proportion(c.Errors + c.Denied + c.ClientErrors + c.Outcomes.Unanswered + c.Outcomes.Redirects, c.Calls).Rate;

    private static Proportion OfAdmitted(CallCounts counts, long bad) => new(bad, counts.Calls - counts.Denied);

    /// <summary>Counts the requests that took at least twice as long as a quantile of the baseline.</summary>
    private static CallMetric SlowerThan(CallCounts baseline, double quantile, double minRise)
    {
        var bounds = LatencyBuckets.Bounds;
        var usual = LatencyBuckets.Quantile([.. baseline.Latency], quantile) ?? 0;
        var slow = usual + Math.Max(usual, MinLatencyRiseSeconds);
        var bucket = Math.Min(bounds.Count(bound => bound < slow), bounds.Length - 1);
        var outcome = $"took over {DurationText.Format(TimeSpan.FromSeconds(bounds[bucket]))}";
        return new(Latency, outcome, minRise, c => new(c.Latency.Skip(bucket + 1).Sum(), c.Latency.Sum())) { IsDuration = true };
    }
}
