using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The period that a result covers, and what may be missing from it.</summary>
internal sealed record TrafficWindow(DateTimeOffset From, DateTimeOffset To, IReadOnlyList<TrafficGap> Gaps)
{
    /// <summary>A response lists this many gaps of a kind, and counts the others.</summary>
    private const int ListedPerKind = 10;

    /// <summary>Whether a gap can affect the traffic of any service.</summary>
    public static bool ConcernsAll(string kind, string subject) => subject.Length == 0 || kind == GapKind.ServerUnreachable;

    /// <summary>Only the gaps of some services, and those that concern all.</summary>
    public TrafficWindow About(Func<string, bool> service) =>
        this with { Gaps = [.. Gaps.Where(g => ConcernsAll(g.Kind, g.Subject) || service(g.Subject))] };

    /// <summary>Replaces the gaps whose subjects a token may not read by one that names none.</summary>
    public TrafficWindow VisibleTo(AclFilter sees)
    {
        var gaps = Gaps.ToLookup(g => g.Kind == GapKind.ServerUnreachable ? sees.Node(g.Subject) : sees.Service(g.Subject));
        const string Message = "There are gaps in the traffic of services or servers that this token may not read";
        return gaps.Contains(false) ? this with { Gaps = [.. gaps[true], Summary(GapKind.Forbidden, gaps[false], Message)] } : this;
    }

    public ObservedWindow ToObservedWindow()
    {
        var listed = Gaps.GroupBy(gap => gap.Kind).SelectMany(kind => Shorten(kind.Key, [.. kind]));
        return new ObservedWindow
        {
            From = From,
            To = To,
            Seconds = Math.Round((To - From).TotalSeconds, 3),
            Gaps = [.. listed.Select(gap => gap.ToObservationGap())],
        };
    }

    private static List<TrafficGap> Shorten(string kind, List<TrafficGap> gaps)
    {
        // A summary of one gap would be no shorter than the gap.
        if (gaps.Count <= ListedPerKind + 1)
            return gaps;
        var others = gaps[ListedPerKind..];
        return [.. gaps[..ListedPerKind], Summary(kind, others, $"{others.Count} more services have the same gap ({kind})")];
    }

    private static TrafficGap Summary(string kind, IEnumerable<TrafficGap> gaps, string message) =>
        new(kind, "", gaps.Min(g => g.From), gaps.Max(g => g.To), message);
}
