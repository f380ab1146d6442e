using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Finds the baseline for each group of a sample. Callers and routes have their own, as a total dilutes their harm.</summary>
internal static class Comparisons
{
    /// <summary>A route whose calls fail this often is compared even if it has few.</summary>
    private const double NearlyAll = 0.9;

    /// <summary>A route with less of its usual rate has reports outstanding, or has lost calls to another name.</summary>
    private const double MostCalls = 0.5;

    /// <summary>A group with less of its usual rate has too few calls left to stand for the usual ones.</summary>
    private const double SomeCalls = 0.2;

    /// <summary>A new route with more than this multiple of a silent one's rate is not that route under another name.</summary>
    private const double MaxRenamedShare = 2;

    public static List<Comparison> Of(Rollout rollout, Sample sample)
    {
        var arms = TrialArms.Of(rollout);
        var comparisons = arms is null ? WithThePast(rollout, sample.Groups) : OfArms(rollout, arms, sample);
        var hasColdStart = arms?.IsFirstStep ?? HasNewDestination(rollout, sample);
        return [.. comparisons.Select(comparison => comparison with { HasColdStart = hasColdStart })];
    }

    /// <summary>A canary's baselines with a destination are the stable subset's. The others are from before the release.</summary>
    public static IEnumerable<Baseline> StableBaselines(Rollout rollout) => rollout.Baselines.Where(b => b.Group.Destination is not null);

    /// <summary>Compares the totals, callers and routes of a service that has two arms with what they were before the release.</summary>
    public static IEnumerable<Comparison> OfWholeService(Rollout rollout, IReadOnlyList<Sample.Series> groups) =>
        WithThePast(rollout, [.. groups.Where(series => series.Group.Destination is null)])
            .Select(comparison => comparison with { SpansRelease = true });

    private static IEnumerable<Comparison> OfArms(Rollout rollout, TrialArms arms, Sample sample)
    {
        var withOld =
            from series in sample.Groups.Where(series => arms.IsNew(series.Group))
            from old in StableBaselines(rollout).Where(old => arms.AreAlike(series.Group, old.Group))
            select new Comparison(series, old, ComparisonKind.Subsets);

        return withOld.Concat(OfWholeService(rollout, sample.Groups));
    }

    /// <summary>Whether a change sends calls to a service or subset that had none. A wildcard's baselines lack the quieter ones.</summary>
    private static bool HasNewDestination(Rollout rollout, Sample sample)
    {
        var known = rollout.Baselines.Select(baseline => baseline.Group).ToHashSet();
        return sample.Groups.Select(series => series.Group)
            .Any(group => group.Destination is not null && !rollout.Scopes[group.Scope].HasWildcard && !known.Contains(group));
    }

    private static IEnumerable<Comparison> WithThePast(Rollout rollout, IReadOnlyList<Sample.Series> groups)
    {
        var baselines = rollout.Baselines.ToDictionary(baseline => baseline.Group);
        var active = groups.Select(series => series.Group).ToHashSet();
        return groups
            .Select(series => series.Group.Route is null
                ? OfCallers(series, rollout.Scopes[series.Group.Scope], baselines)
                : OfRoute(series, baselines, active))
            .OfType<Comparison>();
    }

    /// <summary>For a total, a caller or a destination. Null if nothing can be compared with it.</summary>
    private static Comparison? OfCallers(Sample.Series series, CallScope scope, Dictionary<CallGroup, Baseline> baselines)
    {
        var group = series.Group;
        if (baselines.TryGetValue(group, out var own))
        {
            if (group.Destination is null || scope.HasWildcard)
                return new(series, own, ComparisonKind.OwnPast);

            // A change of routes gives each destination other calls than before. One that they have left reports only its slowest ones.
            var isDrained = series.Calls < SomeCalls * own.CallsIn(series.Seconds);
            return isDrained ? null : new(series, own, ComparisonKind.OtherMix);
        }

        // A datacenter without a baseline had no calls before, or could not be reached.
        if (group.IsTotal)
        {
            var elsewhere = baselines.Values.Where(b => b.Group.IsTotal && b.Group.Scope == group.Scope).MaxBy(b => b.Total.Calls);
            return elsewhere is null ? null : new(series, elsewhere, ComparisonKind.OtherMix);
        }

        // With a wildcard, a destination is new only if the change is about one caller, and no baseline was dropped at the limit.
        var isNewDestination = group.Destination is not null
            && (!scope.HasWildcard || (scope.Source is not null && baselines.Count < Assessment.MaxBaselines));
        return isNewDestination && baselines.TryGetValue(new(group.Datacenter, group.Scope), out var total)
            ? new(series, total, ComparisonKind.OtherMix)
            : null;
    }

    /// <summary>
    /// The destination reports all calls of a route, and callers only those that failed on their side. So a route's failures may arrive
    /// before its successes, and it is compared only once it has enough of its usual calls.
    /// </summary>
    private static Comparison? OfRoute(Sample.Series series, Dictionary<CallGroup, Baseline> baselines, HashSet<CallGroup> active)
    {
        var after = CallCounts.Sum(series.Intervals);
        var own = baselines.GetValueOrDefault(series.Group);
        var hasBaseline = own is { Total.Calls: >= Assessment.MinCallsBefore };
        var outlastsBurst = series.Intervals.Count > RegressionTest.BurstIntervals;
        if (hasBaseline && outlastsBurst && ShareOf(own!) > MostCalls)
            return new(series, own!, ComparisonKind.OwnPast);

        // With fewer calls, only a route that fails nearly all of them is worth a look.
        if (CallMetric.Failed(after) < NearlyAll)
            return null;
        var before = own ?? baselines.Values.FirstOrDefault(IsEarlierName);
        if (before is null)
            return null;

        // Nearly every call seen is a failure, so their share of the usual calls is a lower bound on the route's failure rate, whatever
        // successes are still unreported. It must be well above the usual failure rate.
        var leastFailureRate = ShareOf(before);
        var usualFailureRate = CallMetric.Failed(before.Total);
        return leastFailureRate > usualFailureRate + SomeCalls ? new(series, before, ComparisonKind.OtherMix) : null;

        // A rewritten route arrives under a new name, while the old one falls silent.
        bool IsEarlierName(Baseline other) =>
            IsSibling(other.Group) && !active.Contains(other.Group) && ShareOf(other) is > SomeCalls and < MaxRenamedShare;

        // The calls seen, as a share of those that the baseline has in the same time.
        double ShareOf(Baseline baseline) => after.Calls / baseline.CallsIn(series.Seconds);

        bool IsSibling(CallGroup other) => other with { Route = null } == series.Group with { Route = null };
    }
}
