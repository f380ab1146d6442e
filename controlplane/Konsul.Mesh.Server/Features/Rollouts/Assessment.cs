using System.Collections.Immutable;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>What the calls of a rollout's current step show. A pure function of the rollout and a sample.</summary>
/// <param name="Rollout">With the evidence.</param>
/// <param name="Doubt">Why the step cannot pass yet; null if it can.</param>
internal sealed record Assessment(Rollout Rollout, string? Doubt)
{
    public const string Nack = "nack";
    public const int MaxBaselines = 200;
    public const int MinCallsBefore = 30;

    private const int MinCallsAfter = 100;
    private const int MaxEvidence = 12;
    private const double NearlyAll = 0.9;

    /// <summary>Calls that hang or no longer arrive are in no report, so a pass needs this part of the earlier rate.</summary>
    private const double MinRateKept = 0.2;

    public Evidence? Regression => Rollout.Evidence.FirstOrDefault(evidence => evidence.IsRegression);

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

    /// <param name="seconds">For how long the sample's calls were reported.</param>
    public static Assessment Of(Rollout rollout, Sample sample, double seconds)
    {
        // The last step has no stable calls, and keeps those of the step before.
        if (rollout.Canary is { Weight: < 100 } split)
        {
            var stable = Subset(sample, split, split.Stable).Select(series => series.Summarize());
            rollout = rollout with { Baselines = [.. rollout.Baselines.Except(StableBaselines(rollout)), .. stable] };
        }

        var totals = rollout.Canary is { } plan ? Subset(sample, plan, plan.Canary) : [.. sample.Groups.Where(s => s.Group.IsTotal)];
        var pairs = (rollout.Canary is null ? Pairs(rollout, sample) : CanaryPairs(rollout, sample, totals)).ToList();
        var results = pairs.SelectMany(
            pair => RegressionTest.Compare(pair.Baseline, pair.Series, pairs.Count, pair.OnlySevere),
            (pair, result) => (pair.Series.Group, Result: IsAcrossRelease(pair) ? AllowForDrift(result) : result)).ToList();
        var evidence = results.Where(r => r.Result.Verdict > Verdict.Healthy || IsSummary(r.Group, r.Result))
            .OrderByDescending(r => (r.Result.Verdict, r.Result.After.Rate - r.Result.Before.Rate))
            .ThenBy(r => (r.Group.Source is null, r.Group.IsTotal))
            .DistinctBy(r => (r.Group, r.Result.Metric)).DistinctBy(r => (r.Group.Scope, r.Group.Route, r.Result))
            .Select(r => new Evidence(
                r.Group, r.Result.Metric, r.Result.Verdict == Verdict.Regression,
                $"{r.Result.After} {r.Result.Outcome}, against {r.Result.Before} {ReferenceOf(r.Group)}"));
        rollout = rollout with
        {
            Calls = totals.Sum(series => series.Calls),
            Evidence = [.. sample.Nacks.Where(nack => !rollout.KnownNacks.Contains(nack.Group.Source!)).Concat(evidence).Take(MaxEvidence)],
            Notes = [.. sample.Notes],
        };
        var isDoubtful = results.Exists(r => r.Result.Verdict == Verdict.Doubtful);
        return new(
            rollout, Shortage(rollout, totals, seconds) ?? Silenced(rollout, sample, seconds)
                ?? (isDoubtful ? "Calls are worse than usual, but not clearly because of the change." : null));

        bool IsAcrossRelease(Pair pair) => rollout.Canary is not null && pair.Series.Group.Destination is null;

        bool IsSummary(CallGroup group, RegressionTest.Result result) =>
            (rollout.Canary is null ? group.IsTotal : group.Destination is not null)
            && (result.Metric is "errors" or "latency" || result.After.Bad > 0);

        string ReferenceOf(CallGroup group) =>
            rollout.Canary is { } canary && group.Destination is not null ? $"on {canary.Stable}" : "before";
    }

    /// <summary>
    /// A release can take hours, in which a service drifts from what it did before. So only a severe rise in its failures reverts the
    /// release, a clear one keeps the step from passing, and its latency does not count.
    /// </summary>
    private static RegressionTest.Result AllowForDrift(RegressionTest.Result result)
    {
        if (result.Verdict != Verdict.Regression || result.Metric == "latency")
            return result with { Verdict = Verdict.Healthy };
        var isSevere = result.After.Rate - result.Before.Rate >= RegressionTest.SevereRise;
        return isSevere ? result : result with { Verdict = Verdict.Doubtful };
    }

    private static List<Sample.Series> Subset(Sample sample, CanaryPlan plan, string subset) =>
        [.. sample.Groups.Where(series => series.Group.Destination == plan.Service && series.Group.Subset == subset)];

    private static IEnumerable<Baseline> StableBaselines(Rollout rollout) => rollout.Baselines.Where(b => b.Group.Destination is not null);

    private static IEnumerable<Pair> CanaryPairs(Rollout rollout, Sample sample, List<Sample.Series> canaries)
    {
        var withStable = canaries.Join(
            StableBaselines(rollout), s => s.Group.Datacenter, b => b.Group.Datacenter, (s, b) => new Pair(s, b, OnlySevere: false));

        // Each step is another chance for a burst that has nothing to do with the canary, so failures must outlast one.
        var wholeService = sample with { Groups = [.. sample.Groups.Where(series => series.Group.Destination is null)] };
        var withBefore = Pairs(rollout, wholeService).Where(pair => pair.Series.Intervals.Count > RegressionTest.BurstIntervals);
        return withStable.Concat(withBefore);
    }

    private static IEnumerable<Pair> Pairs(Rollout rollout, Sample sample)
    {
        var baselines = rollout.Baselines.ToDictionary(baseline => baseline.Group);
        foreach (var series in sample.Groups)
        {
            var (group, scope) = (series.Group, rollout.Scopes[series.Group.Scope]);
            if (group.Route is not null)
            {
                if (FailingRoute(series, baselines, sample) is { } route)
                    yield return route;
            }
            else if (baselines.TryGetValue(group, out var own))
            {
                yield return new(series, own, OnlySevere: group.Destination is not null && !scope.IsWide);
            }
            else if (group.Destination is not null && (!scope.IsWide || (scope.Source is not null && baselines.Count < MaxBaselines))
                && baselines.TryGetValue(new(group.Datacenter, group.Scope), out var total))
            {
                // A new destination that fails would be diluted in the total if it gets few of the calls.
                yield return new(series, total, OnlySevere: true);
            }
        }
    }

    /// <summary>A route that fails every call may be too small to show in a total.</summary>
    private static Pair? FailingRoute(Sample.Series series, Dictionary<CallGroup, Baseline> baselines, Sample sample)
    {
        var (after, total) = (CallCounts.Sum(series.Intervals), series.Group with { Route = null });
        if (RegressionTest.Failed(after) < NearlyAll)
            return null;

        // A rewritten route arrives under a new name, while the old one falls silent.
        var before = baselines.GetValueOrDefault(series.Group) ?? baselines.Values.FirstOrDefault(
            b => b.Group with { Route = null } == total && after.Calls / Expected(b) is > MinRateKept and < 2
                && !sample.Groups.Any(other => other.Group == b.Group));

        // Callers report only a route's failures. Its successes may be in reports that have not arrived yet.
        var isMost = before is not null && after.Calls > (MinRateKept + RegressionTest.Failed(before.Total)) * Expected(before);
        return isMost ? new(series, before!, OnlySevere: true) : null;

        double Expected(Baseline baseline) => baseline.Total.Calls / baseline.Seconds * series.Seconds;
    }

    private static string? Shortage(Rollout rollout, List<Sample.Series> totals, double seconds)
    {
        if (rollout.Canary is { } plan)
        {
            var stable = StableBaselines(rollout).Sum(baseline => baseline.Total.Calls);
            return stable >= MinCallsBefore && rollout.Calls >= MinCallsAfter ? null
                : $"Too little traffic: a step needs {MinCallsAfter} calls on {plan.Canary} and {MinCallsBefore} on {plan.Stable}.";
        }

        // A service that the change first routes calls to has no earlier ones.
        var targets = rollout.Scopes.SelectMany(scope => scope.Services.Except(scope.Before).Where(s => s != scope.Subject)).ToHashSet();
        var subjects = rollout.Scopes.Select(scope => scope.Subject).Distinct().ToList();
        foreach (var subject in subjects.TrueForAll(targets.Contains) ? subjects : subjects.Except(targets))
        {
            var before = rollout.Baselines.Where(b => b.Group.IsTotal && rollout.Scopes[b.Group.Scope].Subject == subject).ToList();
            var after = totals.Where(series => before.Exists(b => b.Group == series.Group)).Sum(series => series.Calls);
            if (before.Sum(b => b.Total.Calls) < MinCallsBefore)
                return $"Too little traffic: {subject} had fewer than {MinCallsBefore} calls from allowed callers before the change.";
            if (after < MinCallsAfter)
                return $"Too little traffic: {subject} had fewer than {MinCallsAfter} calls after the change.";
            if (after < MinRateKept * seconds * before.Sum(b => b.Total.Calls / b.Seconds))
                return $"Too little traffic: most calls of {subject} have stopped, hang or are no longer reported.";
        }

        return null;
    }

    /// <summary>A gateway reports no request for an unknown host, so a mistyped one shows only as a destination without calls.</summary>
    private static string? Silenced(Rollout rollout, Sample sample, double seconds) => (
        from before in rollout.Baselines
        let scope = rollout.Scopes[before.Group.Scope]
        where scope is { Source: not null, IsWide: true } && seconds * before.Total.Calls / before.Seconds > MinCallsBefore
            && !sample.Groups.Any(series => series.Group == before.Group)
        select $"{scope.Subject} has stopped calling one of its destinations.").FirstOrDefault();

    private sealed record Pair(Sample.Series Series, Baseline Baseline, bool OnlySevere);
}
