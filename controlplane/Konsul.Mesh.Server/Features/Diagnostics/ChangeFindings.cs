using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Finds the config change of the last hour after which an edge's failures rose most.</summary>
/// <param name="traffic">The last hour.</param>
/// <param name="isPrimary">Only the primary datacenter knows the numbers of revisions.</param>
internal sealed class ChangeFindings(MeshFacts facts, RequestAccess access, TrafficSnapshot traffic, bool isPrimary)
{
    private const int MaxCandidates = 50;
    private const long MinuteMs = 60_000;

    /// <summary>Several sentences if changes were made within one report interval; none unless calls failed in the last minute.</summary>
    /// <param name="services">The destination, and those that its routes lead to.</param>
    public IEnumerable<string> Preceding(string source, IReadOnlyList<string> services)
    {
        var suspects = facts.View.History.All
            .Where(r => r.Stamp.Time > traffic.Window.From && ConfigPermissions.Sees(access, r.Kind, r.Name))
            .OrderByDescending(r => r.Index)
            .Select(r => (Revision: r, Scopes: AffectedCalls.Of(facts.View, r).Where(Affects).ToList()))
            .Where(c => c.Scopes.Count > 0).Take(MaxCandidates).ToList();

        // An undone route led to services that the current ones do not.
        var routed = suspects.SelectMany(c => c.Scopes).Where(s => !s.IsWide && services.Contains(s.Subject)).SelectMany(s => s.Services);
        var edge = new CallScope("", source, [], [.. services.Union(routed)]);
        var ends = traffic.AllSeries.Where(s => s.Key.Source == source && edge.Reaches(s.Key.Destination, facts.Aliases))
            .GroupBy(s => s.Key.Inbound).Select(end => end.SelectMany(Intervals).ToList());
        var rises = ends.SelectMany(intervals => suspects.SelectMany(c => Rises(c.Revision, intervals))).ToList();
        var steepest = rises.Max(rise => (double?)rise.Size);
        return rises.Where(rise => rise.Size == steepest).DistinctBy(rise => rise.Revision).Take(3).Select(Describe);

        bool Affects(CallScope scope) =>
            (scope.Source is null || scope.IsFrom(source, facts.Aliases)) && services.Any(service => scope.Reaches(service, facts.Aliases));
    }

    private static List<Interval> Intervals(TrafficSnapshot.Series series)
    {
        var (intervals, stats) = (new List<Interval>(), new TrafficStats());
        for (var record = series.Read(); record.MoveNext(); stats.Clear())
        {
            record.AddTo(stats, counts: 1, open: 0, rate: 0);
            intervals.Add(
                new(record.Start, record.End, stats.Requests + stats.Connections, stats.Errors + stats.Denied, stats.ClientErrors));
        }

        return intervals.FindAll(interval => interval.Calls > 0);
    }

    /// <summary>A user's text must not pass for advice, whose commands stand in backticks.</summary>
    private static string Quoted(string text) => $"\"{DisplayText.Of(text, 128).Replace('`', '\'').Replace('"', '\'')}\"";

    /// <summary>Compares the minute of calls after a revision with the one before it.</summary>
    private IEnumerable<Rise> Rises(Revision revision, List<Interval> intervals)
    {
        var (at, now) = (revision.Stamp.Time!.Value.ToUnixTimeMilliseconds(), facts.Now.ToUnixTimeMilliseconds());
        var replaced = facts.View.History.Beside(revision, 1)?.Stamp.Time?.ToUnixTimeMilliseconds() ?? now;
        var (before, after) = (intervals.FindAll(i => i.End <= at), intervals.FindAll(i => i.End > at && i.Start < replaced));
        if (after.Count == 0)
            yield break;

        // The interval of the change itself would dilute its effect, in favor of a harmless change just after it.
        after = after.FindAll(i => i.Start >= at) is [_, ..] whole ? whole : after;
        var (first, last) = (after.Min(i => i.End), before.Max(i => (long?)i.End) ?? 0);
        (Func<Interval, long> Bad, double MinRise)[] metrics = [(i => i.Failed, 0.02), (i => i.Failed + i.ClientErrors, 0.05)];
        foreach (var (bad, minRise) in metrics)
        {
            var rise =
                new Rise(revision, Rate(before.Where(i => i.End > last - MinuteMs)), Rate(after.Where(i => i.End < first + MinuteMs)));
            var goesOn = intervals.Exists(i => i.End > now - MinuteMs && i.Start < replaced && bad(i) > i.Calls * minRise);
            if (goesOn && rise.Size > Math.Max(minRise, Math.Min(rise.Before ?? 0, 0.25)))
                yield return rise;

            double? Rate(IEnumerable<Interval> period) =>
                period.Sum(i => i.Calls) is > 0 and var calls ? (double)period.Sum(bad) / calls : null;
        }
    }

    private string Describe(Rise rise)
    {
        var (revision, stamp) = (rise.Revision, rise.Revision.Stamp);
        var actor = HistoryEndpoints.ActorName(access, facts.View, stamp.Actor) is [_, ..] name ? Quoted(name) : stamp.Actor;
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

    private sealed record Interval(long Start, long End, long Calls, long Failed, long ClientErrors);

    private sealed record Rise(Revision Revision, double? Before, double? After)
    {
        public double Size => (After ?? 0) - (Before ?? 0);
    }
}
