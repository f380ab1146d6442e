using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>What the calls of a rollout's current step show. It is a pure function of the rollout and a sample of those calls.</summary>
/// <remarks>
/// <para>
/// There are three answers. A <see cref="Regression"/> reverts the change at once. A <see cref="Doubt"/> keeps the step from passing. With
/// neither, the step passes when its time is up; <see cref="RolloutSteps.Next"/> decides that. A pass thus means that enough calls were
/// seen and that no rise was significant. A rise that is too small for the number of calls goes unnoticed.
/// </para>
/// <para>These terms recur in this folder:</para>
/// <list type="bullet">
/// <item>A rollout is a <i>guarded change</i>, which has one step, or a <i>canary</i>, which has a step for each weight.</item>
/// <item>A <see cref="Trial"/> changes no entry. Its held instances and the others are two arms, as a canary's subsets are.</item>
/// <item>A <see cref="CallScope"/> is the calls that one changed entry can affect. Its <i>subject</i> is that entry's name.</item>
/// <item>A <see cref="CallGroup"/> is a slice of a scope in one datacenter: its total, or one caller, destination or route.</item>
/// <item>A <see cref="Baseline"/> is the counts that a group is compared with: its own before the change, or the stable subset's.</item>
/// <item>A <i>predicted denial</i> is an observed call that the change's intentions will deny. It is taken as intended.</item>
/// <item>A <i>forecast</i> finds harm that no report would show, such as to peers, in the configuration alone.</item>
/// </list>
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

    /// <summary>Whether the doubt comes from a sign of harm, and not only from a lack of evidence.</summary>
    public bool IsSuspicious { get; private init; }

    /// <summary>Whether calls are slow, and it is too early to tell that from a cold start.</summary>
    public bool IsWarmingUp { get; private init; }

    /// <summary>For a trial, how the callers' proxies divided their calls between the held instances and the others.</summary>
    public (long New, long Old) Split { get; private init; }

    /// <summary>The totals, then the busiest destinations, sources and routes.</summary>
    public static ImmutableArray<Baseline> BaselinesOf(Sample before) =>
    [
        .. before.Groups.OrderByDescending(s => (s.Group.IsTotal, s.Group.Destination is not null, s.Calls)).Take(MaxBaselines)
        .Select(s => PastOutages.Remove(s).Summarize()),
    ];

    /// <summary>
    /// A canary has two kinds of baseline in one list. Those without a destination are the whole service's before the release, in case the
    /// canary breaks both subsets; this method makes them. Those with a destination are the stable subset's, and each assessment adds or
    /// replaces them.
    /// </summary>
    public static ImmutableArray<Baseline> BaselinesOfCanary(Sample before) =>
        BaselinesOf(before with { Groups = [.. before.Groups.Where(series => series.Group.Destination is null)] });

    /// <summary>The service's past, without the calls to versions that were held then.</summary>
    public static ImmutableArray<Baseline> BaselinesOfTrial(Sample before) =>
        BaselinesOf(before with { Groups = [.. before.Groups.Where(series => GuardedVersions.SubsetBehind(series.Group.Subset) is null)] });

    /// <summary>
    /// <see cref="Comparisons"/> pairs each group of calls with its baseline, and <see cref="RegressionTest"/> judges each pair by each
    /// metric. The worst results become the evidence, after any proxy that newly rejects its configuration (a NACK), which is a regression
    /// by itself. Last, <see cref="BlindSpots"/> asks whether harm could hide in calls that the sample lacks.
    /// </summary>
    /// <param name="seconds">For how long the sample's calls were reported.</param>
    public static Assessment Of(Rollout rollout, Sample sample, double seconds)
    {
        var arms = TrialArms.Of(rollout);
        var trial = rollout.Deployment is null ? null : TrialSampleOf(rollout, arms!, sample);
        rollout = trial is null ? WithStableBaselines(rollout, arms, sample) : rollout;
        var comparisons = trial?.Comparisons() ?? Comparisons.Of(rollout, sample);
        var results = new List<GroupResult>();
        foreach (var comparison in comparisons)
        {
            foreach (var result in RegressionTest.Compare(comparison, comparisons.Count))
            {
                var isShared = trial is not null && comparison.SpansRelease && result.Verdict != Verdict.Healthy
                    && SharedHarm.Explains(trial, result);
                if (!isShared)
                    results.Add(new GroupResult(comparison, AllowForDrift(arms, comparison, result)));
            }
        }

        var newNacks = sample.Nacks.Where(nack => !rollout.KnownNacks.Contains(nack.Group.Source!));
        var judged = rollout with
        {
            Calls = (trial?.New ?? sample.Groups.Where(series => IsSummary(arms, series.Group))).Sum(series => series.Calls),
            Evidence = [.. newNacks.Concat(EvidenceOf(rollout, arms, results)).Take(MaxEvidence)],
            Notes = [.. sample.Notes],
        };

        var blindSpots = new BlindSpots(judged, sample, seconds, trial);
        var isDoubtful = results.Exists(r => r.Result.Verdict == Verdict.Doubtful);
        var suspicion = isDoubtful
            ? "Calls are worse than usual, but not clearly because of the change."
            : trial?.UncomparedFailures() ?? blindSpots.SilentCaller();

        // A deployment is released for a mere lack of evidence, so its reason must be the one that keeps it held.
        var doubt = trial is null ? blindSpots.First() ?? suspicion : suspicion ?? blindSpots.First();
        return new Assessment(judged, doubt)
        {
            Split = trial?.Split ?? default,
            IsPartial = sample.IsPartial,
            IsSuspicious = suspicion is not null,
            IsWarmingUp = results.Exists(r => r.Result is { IsWarmingUp: true, Verdict: Verdict.Doubtful }),
        };
    }

    private static TrialSample TrialSampleOf(Rollout rollout, TrialArms arms, Sample sample) =>
        new(rollout, arms, SharedHarm.WithoutOutages(new TrialSample(rollout, arms, sample.Groups), sample.Groups));

    /// <summary>The last step has no stable calls, and keeps those of the step before.</summary>
    private static Rollout WithStableBaselines(Rollout rollout, TrialArms? arms, Sample sample)
    {
        if (arms is not { OldHasCalls: true })
            return rollout;
        var stable = sample.Groups.Where(series => arms.IsOld(series.Group)).Select(series => series.Summarize());
        return rollout with { Baselines = [.. rollout.Baselines.Except(Comparisons.StableBaselines(rollout)), .. stable] };
    }

    /// <summary>
    /// A release can take hours, in which a service drifts from what it did before. So only a severe rise in its failures reverts the
    /// release, and a clear one keeps the step from passing. A doubtful one does so at the last step, which is the last chance.
    /// </summary>
    private static RegressionTest.Result AllowForDrift(TrialArms? arms, Comparison comparison, RegressionTest.Result result)
    {
        if (arms is null || !comparison.SpansRelease)
            return result;
        var isSevere = !result.Metric.IsDuration && result.Rise >= RegressionTest.SevereRise;
        var verdict = result.Verdict switch
        {
            Verdict.Regression when !isSevere => Verdict.Doubtful,
            Verdict.Doubtful when arms.OldHasCalls => Verdict.Healthy,
            var same => same,
        };
        return result with { Verdict = verdict };
    }

    /// <summary>Whether a group has the calls that the step is about: all affected ones, or the new arm's.</summary>
    private static bool IsSummary(TrialArms? arms, CallGroup group) =>
        arms is null ? group.IsTotal : arms.IsNew(group) && string.IsNullOrEmpty(group.Source);

    /// <summary>The worst results first, and of equal ones the most specific. The summary appears even if it is healthy.</summary>
    private static IEnumerable<Evidence> EvidenceOf(Rollout rollout, TrialArms? arms, List<GroupResult> results)
    {
        var notable = results.Where(r => r.Result.Verdict > Verdict.Healthy || (IsSummary(arms, r.Group) && IsWorthShowing(r.Result)));
        var worstFirst = notable
            .OrderByDescending(r => r.Result.Verdict)
            .ThenByDescending(r => r.Result.Rise)
            .ThenByDescending(r => r.Group.Source is not null)
            .ThenBy(r => r.Group.IsTotal);

        // Latency has three tests under one name. And if a service has one caller, the caller's result repeats the total's.
        var withoutRepeats = worstFirst
            .DistinctBy(r => (r.Group, r.Result.Metric.Name))
            .DistinctBy(r => (TopicOf(rollout, r.Group), r.Result.Metric.Outcome, r.Result.Verdict, r.Result.Before, r.Result.After));
        return withoutRepeats.Select(r => r.ToEvidence(arms));
    }

    /// <summary>Results with one topic and equal figures say the same. Only a scope with a wildcard has unrelated destinations.</summary>
    private static CallGroup TopicOf(Rollout rollout, CallGroup group) =>
        new("", group.Scope, Destination: rollout.Scopes[group.Scope].HasWildcard ? group.Destination : null, Route: group.Route);

    private static bool IsWorthShowing(RegressionTest.Result result) =>
        result.Metric.Name is CallMetric.Errors or CallMetric.Latency || result.After.Bad > 0;

    private sealed record GroupResult(Comparison Comparison, RegressionTest.Result Result)
    {
        public CallGroup Group => Comparison.Series.Group;

        public Evidence ToEvidence(TrialArms? arms)
        {
            var reference = Comparison.IsWithOldArm ? $"on {arms!.OldName}" : "before";
            var figures = $"{Result.After} {Result.Metric.Outcome}, against {Result.Before} {reference}";
            return new(Group, Result.Metric.Name, Result.Verdict == Verdict.Regression, figures);
        }
    }
}
