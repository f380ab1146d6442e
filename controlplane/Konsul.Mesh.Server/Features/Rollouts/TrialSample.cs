using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The calls of a version's trial, by arm, and what they are compared with.</summary>
/// <remarks>
/// There are two views of each arm. Callers' proxies report what they <i>sent</i> to the held instances and to the others. The instances
/// report what they <i>received</i> from each source, which includes the clients outside the mesh; those groups have a source.
/// </remarks>
internal sealed class TrialSample
{
    /// <summary>Held instances that receive less of a source's calls may be getting only its probes.</summary>
    private const double MinFairShare = 0.05;

    private const int MinFairCalls = 100;

    /// <summary>The old arm has no calls to speak of if it has few, and less than this part of the new arm's.</summary>
    private const double MinOldShare = 0.25;

    private readonly Rollout _rollout;
    private readonly TrialArms _arms;
    private readonly IReadOnlyList<Sample.Series> _groups;
    private readonly Dictionary<CallGroup, Baseline> _past;

    public TrialSample(Rollout rollout, TrialArms arms, IReadOnlyList<Sample.Series> groups)
    {
        (_rollout, _arms, _groups) = (rollout, arms, groups);
        _past = rollout.Baselines.ToDictionary(baseline => baseline.Group);

        // One view stands for an arm, or most calls would count twice. The callers' is the better one, unless it lacks most calls.
        var views = groups.Where(series => series.Group.Destination is not null).ToLookup(series => IsReceived(series.Group));
        var (sent, received) = (views[false].ToList(), views[true].ToList());
        var isMostlyReceived = CallsOf(received, arms.IsNew) > 2 * CallsOf(sent, arms.IsNew);
        var view = isMostlyReceived ? received : sent;
        (New, Old) = (view.FindAll(series => arms.IsNew(series.Group)), view.FindAll(series => arms.IsOld(series.Group)));
    }

    public List<Sample.Series> New { get; }

    public List<Sample.Series> Old { get; }

    /// <summary>All of the service's calls before the trial; null if it had none.</summary>
    public CallCounts? Past => _rollout.Baselines.FirstOrDefault(baseline => baseline.Group.IsTotal)?.Total;

    /// <summary>How many calls the new arm can be compared with: the old arm's, or those before the trial.</summary>
    public long ReferenceCalls => Math.Max(Old.Sum(series => series.Calls), BusiestPast?.Total.Calls ?? 0);

    /// <summary>How the callers' proxies divided the calls that could have gone to either arm.</summary>
    public (long New, long Old) Split
    {
        get
        {
            var sent = _groups.Where(series => !IsReceived(series.Group)).ToList();
            var ofNew = sent.FindAll(series => _arms.IsNew(series.Group));
            return (CallsOf(ofNew, _arms.IsNew), CallsOf(sent, group => _arms.IsOld(group) && IsRival(group)));

            bool IsRival(CallGroup group) => ofNew.Count == 0 || ofNew.Exists(series => _arms.AreAlike(series.Group, group));
        }
    }

    /// <summary>Of the old instances alone. The total may have the calls of this very version, from when it was the last resort.</summary>
    private Baseline? BusiestPast => _past.Values.Where(past => _arms.IsOld(past.Group)).MaxBy(past => past.Total.Calls);

    public static CallCounts Sum(IEnumerable<Sample.Series> arm) => CallCounts.Sum([.. arm.SelectMany(series => series.Intervals)]);

    /// <summary>
    /// Each group of the new arm is compared with the old arm. The service's callers and routes are compared with their past, because the
    /// arms do not tell those apart, and harm to one of them could hide in the total.
    /// </summary>
    public List<Comparison> Comparisons()
    {
        var ofArms = _groups.Where(series => _arms.IsNew(series.Group)).Select(OfNewArm).OfType<Comparison>();
        var ofService = Rollouts.Comparisons.OfWholeService(_rollout, _groups);
        return [.. ofArms.Concat(ofService).Select(comparison => comparison with { HasColdStart = true })];
    }

    /// <summary>A version that fails this much is not released merely because nothing can be compared with it.</summary>
    /// <returns>Null if there is no such doubt.</returns>
    public string? UncomparedFailures()
    {
        var uncompared = Sum(New.Where(series => OfNewArm(series) is null));
        var failed = new Proportion(uncompared.Errors, uncompared.Calls);
        return failed is { Bad: >= RegressionTest.MinBadCalls, Rate: >= RegressionTest.SevereRise / 2 }
            ? $"{failed} of the calls to {_arms.NewName} failed, and there are no others to compare them with."
            : null;
    }

    private static bool IsReceived(CallGroup group) => group is { Source: not null, Destination: not null };

    private static long CallsOf(IEnumerable<Sample.Series> view, Func<CallGroup, bool> isOfArm) =>
        view.Where(series => isOfArm(series.Group)).Sum(series => series.Calls);

    /// <returns>Null if neither the old instances nor the past have such calls.</returns>
    private Comparison? OfNewArm(Sample.Series series)
    {
        var old = _groups.FirstOrDefault(other => _arms.AreAlike(series.Group, other.Group));
        var isOldArmStarved = old is null || old.Calls < Math.Min(Assessment.MinCallsBefore, MinOldShare * series.Calls);
        var past = _past.Values.FirstOrDefault(baseline => _arms.AreAlike(series.Group, baseline.Group));
        if (isOldArmStarved && past is not null)
            return new(series, past, IsFairShare(series, past.CallsIn(series.Seconds)) ? ComparisonKind.OwnPast : ComparisonKind.Failures);
        if (old is not null)
        {
            var kind = IsFairShare(series, old.Calls) ? ComparisonKind.Subsets : ComparisonKind.Failures;
            return new(series, old.Summarize(), kind) { IsWithOldArm = true };
        }

        return BusiestPast is { } any ? new(series, any, ComparisonKind.Failures) : null;
    }

    /// <summary>A proxy draws the held instances' calls at random. Any other source may send them only a few of a special kind.</summary>
    private static bool IsFairShare(Sample.Series series, double otherCalls) =>
        !IsReceived(series.Group) || series.Calls >= Math.Max(MinFairCalls, MinFairShare * otherCalls);
}
