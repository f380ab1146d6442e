using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Finds the config change of the last hour after which an edge's failures rose most, among those that can cause them.</summary>
/// <param name="traffic">The last hour.</param>
/// <param name="isPrimary">Only the primary datacenter knows the numbers of revisions.</param>
internal sealed class ChangeFindings(MeshFacts facts, RequestAccess access, TrafficSnapshot traffic, bool defaultAllow, bool isPrimary)
{
    private const int MaxCandidates = 50;
    private const int MinCleanCalls = 100;
    private const long MinuteMs = 60_000;

    /// <summary>Clients cause some 4xx responses at any time, so those must rise more.</summary>
    private static readonly (FailureKinds Kinds, double MinRise)[] Metrics =
        [(FailureKinds.All & ~FailureKinds.ClientError, 0.02), (FailureKinds.All, 0.05)];

    /// <summary>Several sentences if changes were made within one report interval; none unless calls failed in the last minute.</summary>
    /// <param name="services">The destination, and those that its routes lead to.</param>
    /// <param name="request">Null for a TCP connection.</param>
    public IEnumerable<string> Preceding(string source, IReadOnlyList<string> services, SimulatedRequest? request)
    {
        var suspects = RelatedRevisions.Of(facts.View, facts.Aliases, source, services)
            .Where(r => r.Stamp.Time > traffic.Window.From && ConfigPermissions.Sees(access, r.Kind, r.Name))
            .OrderByDescending(r => r.Index)
            .Select(r => (Revision: r, Scopes: AffectedCalls.Of(facts.View, r).Where(Affects).ToList()))
            .Where(c => c.Scopes.Count > 0).Take(MaxCandidates).ToList();

        // An undone route led to services that the current ones do not.
        var routed = suspects.SelectMany(c => c.Scopes)
            .Where(s => !s.HasWildcard && services.Contains(s.Subject))
            .SelectMany(s => s.Services);
        var edge = new CallScope("", source, [], [.. services.Union(routed)]);
        var reports = traffic.AllSeries.Where(s => s.Key.Source == source && edge.Reaches(s.Key.Destination, facts.Aliases))
            .Select(s => (s.Key.Inbound, s.Key.Destination, Intervals: Intervals(s))).ToList();
        var called = facts.Aliases.IdentitiesOf(services[0]).Append(services[0]).ToList();
        var isRefusedElsewhere =
            reports.Exists(r => !called.Contains(r.Destination) && r.Intervals.Exists(i => i.Count(FailureKinds.Refused) > 0));
        var reached = services.Union(reports.Select(r => r.Destination)).ToList();
        var effects = new ChangeEffects(facts.View, defaultAllow, source, reached, isRefusedElsewhere);
        var ends = reports.GroupBy(r => r.Inbound).Select(end => end.SelectMany(r => r.Intervals).ToList());
        var rises = ends.SelectMany(intervals => suspects.SelectMany(c => Rises(c.Revision, intervals, effects))).ToList();
        var reach = new ChangeReach(facts, source, reached, request);
        rises = [.. rises.GroupBy(rise => rise.Revision).Where(ofOne => reach.Includes(ofOne.Key)).SelectMany(ofOne => ofOne)];
        var steepest = rises.Max(rise => (double?)rise.Size);
        return rises.Where(rise => rise.Size == steepest).DistinctBy(rise => rise.Revision).Take(3).Select(Describe);

        bool Affects(CallScope scope) =>
            (scope.Source is null || scope.IsFrom(source, facts.Aliases)) && services.Any(service => scope.Reaches(service, facts.Aliases));
    }

    private static List<FailureCounts> Intervals(TrafficSnapshot.Series series)
    {
        var (intervals, stats) = (new List<FailureCounts>(), new TrafficStats());
        for (var record = series.Read(); record.MoveNext(); stats.Clear())
        {
            record.AddTo(stats, counts: 1, open: 0, rate: 0);
            intervals.Add(FailureCounts.Of(record.Start, record.End, stats));
        }

        return intervals.FindAll(interval => interval.Calls > 0);
    }

    /// <summary>The share of calls that failed in one of some ways; null without calls.</summary>
    private static double? Rate(List<FailureCounts> period, FailureKinds kinds) =>
        period.Sum(i => i.Calls) is > 0 and var calls ? (double)period.Sum(i => i.Count(kinds)) / calls : null;

    /// <summary>
    /// An app fails for reasons of its own, so its responses count against a revision only if they follow at once. A default routes
    /// nothing, so it causes no 5xx of the app. It can change a 4xx, but declaring a protocol merely makes one visible.
    /// </summary>
    private static FailureKinds ResponsesNotCausedBy(Revision revision, List<FailureCounts> before, List<FailureCounts> after)
    {
        var followsAtOnce = after.Min(interval => interval.Start) - revision.Stamp.Time!.Value.ToUnixTimeMilliseconds() < 2 * MinuteMs;
        var isDefault = revision.Kind is ServiceDefaults.KindWord or ProxyDefaults.KindWord or MeshConfig.KindWord;
        if (!followsAtOnce || (isDefault && !before.Exists(interval => interval.HasRequests)))
            return FailureKinds.OfTheApp;
        return isDefault ? FailureKinds.AppError : FailureKinds.None;
    }

    /// <summary>Whether a minute of calls has passed without such a failure. The present failures then have a later cause.</summary>
    private static bool HasEndedBetween(List<FailureCounts> intervals, FailureKinds kinds) => intervals
        .GroupBy(interval => interval.End / MinuteMs)
        .Any(minute => minute.Sum(i => i.Calls) >= MinCleanCalls && minute.Sum(i => i.Count(kinds)) == 0);

    /// <summary>A user's text must not pass for advice, whose commands stand in backticks.</summary>
    private static string Quoted(string text) => $"\"{DisplayText.Of(text, 128).Replace('`', '\'').Replace('"', '\'')}\"";

    /// <summary>Compares the minute of calls after a revision with the one before it, by the failures that it can cause.</summary>
    private IEnumerable<Rise> Rises(Revision revision, List<FailureCounts> intervals, ChangeEffects effects)
    {
        var (at, now) = (revision.Stamp.Time!.Value.ToUnixTimeMilliseconds(), facts.Now.ToUnixTimeMilliseconds());
        var replaced = facts.View.History.Beside(revision, 1)?.Stamp.Time?.ToUnixTimeMilliseconds() ?? now;
        var (before, after) = (intervals.FindAll(i => i.End <= at), intervals.FindAll(i => i.End > at && i.Start < replaced));
        var recent = after.FindAll(i => i.End > now - MinuteMs);
        if (!recent.Exists(i => i.Count(FailureKinds.All) > 0))
            yield break;

        // The interval of the change itself would dilute its effect, in favor of a harmless change just after it.
        after = after.FindAll(i => i.Start >= at) is [_, ..] whole ? whole : after;
        var (first, last) = (after.Min(i => i.End), before.Max(i => (long?)i.End) ?? 0);
        var later = after.FindAll(i => i.End >= first + MinuteMs && i.End <= now - MinuteMs);
        (before, after) = (before.FindAll(i => i.End > last - MinuteMs), after.FindAll(i => i.End < first + MinuteMs));
        var possible = effects.Of(revision, hadCalls: before.Count > 0);
        possible &= ~ResponsesNotCausedBy(revision, before, after);
        foreach (var (shown, minRise) in Metrics)
        {
            var kinds = shown & possible;
            var earlier = Rate(before, kinds) ?? 0;
            var size = Rate(after, kinds)!.Value - earlier;
            var goesOn = recent.Exists(i => i.Count(kinds) > i.Calls * minRise);
            if (goesOn && !HasEndedBetween(later, kinds) && size > Math.Max(minRise, Math.Min(earlier, 0.25)))
                yield return new(revision, size, Rate(before, shown), Rate(after, shown));
        }
    }

    private string Describe(Rise rise)
    {
        var (revision, stamp) = (rise.Revision, rise.Revision.Stamp);
        var name = stamp.Username ?? HistoryEndpoints.ActorName(access, facts.View, stamp.Actor);
        var actor = name.Length > 0 ? Quoted(name) : stamp.Actor;
        var (number, label) = (isPrimary ? $"revision {revision.Number}" : "", stamp.Name.Length > 0 ? Quoted(stamp.Name) : "");
        string[] notes = [number, label, stamp.Reason, actor.Length > 0 ? $"by {actor}" : ""];
        var argument = revision.Name.Contains('*') ? $"'{revision.Name}'" : revision.Name;
        var effect = rise.Before is { } before
            ? FormattableString.Invariant($"Failed or rejected calls rose from {before:0%} to {rise.After:0%}")
            : FormattableString.Invariant($"{rise.After:0%} of the first calls failed or were rejected");
        return $"{effect} after {revision.Kind}/{revision.Name} was {(revision.Entry is null ? "deleted" : "changed")} "
            + $"{Finding.Round(facts.Now - stamp.Time!.Value)} ago ({string.Join(", ", notes.Where(note => note.Length > 0))}). "
            + (facts.View.History.Beside(revision, 1) is null
                ? $"See `konsulctl config diff {revision.Kind} {argument}`."
                : "It has changed again since.");
    }

    /// <param name="Size">Counts only the failures that the revision can cause, unlike the two rates.</param>
    private sealed record Rise(Revision Revision, double Size, double? Before, double? After);
}
