using System.Collections.Immutable;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>What the calls of a rollout's current step show. It is a pure function of the rollout and a sample of those calls.</summary>
/// <remarks>
/// There are three answers. A <see cref="Regression"/> reverts the change at once. A <see cref="Doubt"/> keeps the step from passing. With
/// neither, the step passes when its time is up; <see cref="RolloutSteps.Next"/> decides that. So a pass needs evidence that the calls are
/// well, and never follows from the mere absence of bad ones.
/// </remarks>
/// <param name="Rollout">A copy of the rollout, with the evidence and the notes of this assessment.</param>
/// <param name="Doubt">Why the step cannot pass yet; null if it can.</param>
internal sealed record Assessment(Rollout Rollout, string? Doubt)
{
    public const string Nack = "nack";
    public const int MaxBaselines = 200;
    public const int MinCallsBefore = 30;

    private const int MaxEvidence = 12;

    public Evidence? Regression => Rollout.Evidence.FirstOrDefault(evidence => evidence.IsRegression);

    /// <summary>Whether a datacenter's calls are missing, which the next sample may have.</summary>
    public bool IsPartial { get; private init; }

    /// <summary>The totals, then the busiest destinations, sources and routes.</summary>
    public static ImmutableArray<Baseline> BaselinesOf(Sample before) =>
    [
        .. before.Groups.OrderByDescending(s => (s.Group.IsTotal, s.Group.Destination is not null, s.Calls)).Take(MaxBaselines)
        .Select(s => s.Summarize()),
    ];

    /// <summary>
    /// A canary is compared with the stable subset, and the whole service with the time before, in case the canary breaks both. These are
    /// the latter's baselines. Those with a destination are the stable subset's, and each step replaces them.
    /// </summary>
    public static ImmutableArray<Baseline> BaselinesOfCanary(Sample before) =>
        BaselinesOf(before with { Groups = [.. before.Groups.Where(series => series.Group.Destination is null)] });

    /// <summary>
    /// <see cref="Comparisons"/> pairs each group of calls with its baseline, and <see cref="RegressionTest"/> judges each pair by each
    /// metric. The worst results become the evidence, after any proxy that newly rejects its configuration (a NACK), which is a regression
    /// by itself. Last, <see cref="BlindSpots"/> asks whether harm could hide in calls that the sample lacks.
    /// </summary>
    /// <param name="seconds">For how long the sample's calls were reported.</param>
    public static Assessment Of(Rollout rollout, Sample sample, double seconds)
    {
        rollout = WithStableBaselines(rollout, sample);
        var comparisons = Comparisons.Of(rollout, sample);
        var findings = new List<Finding>();
        foreach (var comparison in comparisons)
        {
            foreach (var result in RegressionTest.Compare(comparison, comparisons.Count))
                findings.Add(new Finding(comparison.Series.Group, AllowForDrift(rollout, comparison, result)));
        }

        var newNacks = sample.Nacks.Where(nack => !rollout.KnownNacks.Contains(nack.Group.Source!));
        var judged = rollout with
        {
            Calls = sample.Groups.Where(series => IsSummary(rollout, series.Group)).Sum(series => series.Calls),
            Evidence = [.. newNacks.Concat(EvidenceOf(rollout, findings)).Take(MaxEvidence)],
            Notes = [.. sample.Notes],
        };

        var doubt = new BlindSpots(judged, sample, seconds).First();
        if (findings.Exists(finding => finding.Result.Verdict == Verdict.Doubtful))
            doubt ??= "Calls are worse than usual, but not clearly because of the change.";
        return new Assessment(judged, doubt) { IsPartial = sample.IsPartial };
    }

    /// <summary>The last step has no stable calls, and keeps those of the step before.</summary>
    private static Rollout WithStableBaselines(Rollout rollout, Sample sample)
    {
        if (rollout.Canary is not { Weight: < 100 } plan)
            return rollout;
        var stable = sample.Groups.Where(series => series.Group.IsSubset(plan, plan.Stable)).Select(series => series.Summarize());
        return rollout with { Baselines = [.. rollout.Baselines.Except(Comparisons.StableBaselines(rollout)), .. stable] };
    }

    /// <summary>
    /// A release can take hours, in which a service drifts from what it did before. So only a severe rise in its failures reverts the
    /// release, and a clear one keeps the step from passing. A doubtful one does so at the last step, which is the last chance.
    /// </summary>
    private static RegressionTest.Result AllowForDrift(Rollout rollout, Comparison comparison, RegressionTest.Result result)
    {
        if (rollout.Canary is not { } plan || !comparison.SpansRelease)
            return result;
        var isSevere = !result.Metric.IsDuration && result.Rise >= RegressionTest.SevereRise;
        var verdict = result.Verdict switch
        {
            Verdict.Regression when !isSevere => Verdict.Doubtful,
            Verdict.Doubtful when plan.Weight < 100 => Verdict.Healthy,
            var same => same,
        };
        return result with { Verdict = verdict };
    }

    /// <summary>Whether a group has the calls that the step is about: all affected ones, or the canary's.</summary>
    private static bool IsSummary(Rollout rollout, CallGroup group) =>
        rollout.Canary is { } plan ? group.IsSubset(plan, plan.Canary) : group.IsTotal;

    /// <summary>The worst findings first, and of equal ones the most specific. The summary appears even if it is healthy.</summary>
    private static IEnumerable<Evidence> EvidenceOf(Rollout rollout, List<Finding> findings)
    {
        var notable = findings.Where(f => f.Result.Verdict > Verdict.Healthy || (IsSummary(rollout, f.Group) && IsWorthShowing(f.Result)));
        var worstFirst = notable
            .OrderByDescending(f => f.Result.Verdict)
            .ThenByDescending(f => f.Result.Rise)
            .ThenByDescending(f => f.Group.Source is not null)
            .ThenBy(f => f.Group.IsTotal);

        // Latency has two tests under one name. And if a service has one caller, the caller's finding repeats the total's.
        var withoutRepeats = worstFirst
            .DistinctBy(f => (f.Group, f.Result.Metric.Name))
            .DistinctBy(f => (TopicOf(rollout, f.Group), f.Result.Metric.Outcome, f.Result.Verdict, f.Result.Before, f.Result.After));
        return withoutRepeats.Select(f => f.ToEvidence(rollout.Canary));
    }

    /// <summary>Findings with one topic and equal figures say the same. In a wide scope, a caller's finding names no destination.</summary>
    private static CallGroup TopicOf(Rollout rollout, CallGroup group) =>
        new("", group.Scope, Destination: rollout.Scopes[group.Scope].IsWide ? group.Destination : null, Route: group.Route);

    private static bool IsWorthShowing(RegressionTest.Result result) =>
        result.Metric.Name is CallMetric.Errors or CallMetric.Latency || result.After.Bad > 0;

    private sealed record Finding(CallGroup Group, RegressionTest.Result Result)
    {
        public Evidence ToEvidence(CanaryPlan? plan)
        {
            var reference = plan is not null && Group.Destination is not null ? $"on {plan.Stable}" : "before";
            var figures = $"{Result.After} {Result.Metric.Outcome}, against {Result.Before} {reference}";
            return new(Group, Result.Metric.Name, Result.Verdict == Verdict.Regression, figures);
        }
    }
}
