using System.Globalization;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Follows calls that have become slow down to the deepest edge that has. Both check and explain report that edge.</summary>
/// <remarks>
/// A TCP client that waits may be idle on purpose, as in BLPOP or as a replica, and its bytes cannot tell. So a TCP edge counts only if
/// requests above it have become slow too. Requests that wait may be long polls in the same way, so without a TCP edge below them they
/// count only if most have become slow and still get their response.
/// </remarks>
/// <param name="seriesOf">At least the series that have a service at either end.</param>
internal sealed class SlowCalls(MeshFacts facts, Func<string, IEnumerable<TrafficSnapshot.Series>> seriesOf)
{
    /// <summary>The least rise of the requests at the top, in seconds.</summary>
    private const double Noticeable = 0.1;

    /// <summary>The least rise below them, where a request may make many calls.</summary>
    private const double Measurable = 0.005;

    /// <summary>Quick calls explain a slow request only if they take this share of its time.</summary>
    private const double ExplainingShare = 0.3;

    /// <summary>A request is counted as overdue up to two reports after it began.</summary>
    private const long MaxLeadMs = 10_000;

    private const int MaxDepth = 10;

    private readonly Dictionary<string, List<SlowEdge>> _below = [];

    /// <summary>Each dependency that slows down the requests to one of some services.</summary>
    public IEnumerable<Finding> Dependencies(IEnumerable<string> services, Func<string, string, bool> includes) =>
        from service in services
        from top in RequestsTo(service)
        let path = Descend(top)
        where path.Count > 1 && IsConclusive(path) && path.Exists(edge => includes(edge.Source, edge.Destination))
        group path by path[^1].Name into paths
        select Describe(paths.MaxBy(path => path.Count)!).About(paths.Key);

    /// <summary>Whether something below the calls from a source to some services has made them slow.</summary>
    public bool HasSlowDependency(string source, IReadOnlyList<string> destinations) =>
        From(source).Where(edge => destinations.Contains(edge.Destination) && !edge.IsTcp && edge.IsNoticeable)
            .Select(Descend).Any(path => path.Count > 1 && IsConclusive(path));

    /// <summary>Adds their latency to a finding about the calls from a source to some services.</summary>
    public Finding WithCause(Finding calls, string source, IReadOnlyList<string> destinations)
    {
        var slow = From(source).FindAll(edge => destinations.Contains(edge.Destination));
        if (slow.Count == 0)
            return calls;
        if (PathThrough(slow) is not { } path)
        {
            var doubt = $"No request to {source} has become slow, so this may be a blocking command or an idle replica.";
            var notes = slow.Where(edge => edge.IsNoticeable).Select(edge => $"{Summary(edge)} {doubt}");
            return calls with { Details = [.. calls.Details, .. notes] };
        }

        var cause = Describe(path);
        if (!IsConclusive(path))
            return calls with { Details = [.. calls.Details, $"{cause.Message} That may be long polls, or a route that is always slow."] };
        if (calls.Status < Outcome.Warning)
            return cause with { Details = [.. cause.Details, calls.Message, .. calls.Details] };

        // That the failing calls are slow themselves is no news.
        return slow.Contains(path[^1])
            ? calls
            : calls with { Details = [.. calls.Details, $"Cause: {cause.Message}", .. cause.Details], Fix = cause.Fix };
    }

    private static bool IsConclusive(List<SlowEdge> path) =>
        path[^1] is { IsTcp: true } or { Slowdown: { IsOfMostCalls: true, Now: < LatencyStep.OverdueSeconds } };

    /// <summary>Calls of a second or more slow their requests down at once. If they began long before, they belong to others.</summary>
    private bool MayExplain(SlowEdge below, SlowEdge above)
    {
        var age = facts.Now.ToUnixTimeMilliseconds() - above.Slowdown.SinceMs;
        var lead = above.Slowdown.SinceMs - below.Slowdown.SinceMs;
        if (below.Slowdown.Now >= 1 && lead > MaxLeadMs + EdgeSeries.StepMs(age))
            return false;
        return below.IsNoticeable || below.Slowdown.Newest.Busy >= ExplainingShare * above.Slowdown.Newest.Busy;
    }

    private static string Duration(double seconds) => seconds switch
    {
        < 0.01 => string.Create(CultureInfo.InvariantCulture, $"{seconds * 1000:0.0}ms"),
        < 1 => string.Create(CultureInfo.InvariantCulture, $"{seconds * 1000:0}ms"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{seconds:0.#}s"),
    };

    private static string Figures(SlowEdge edge)
    {
        var (slowdown, calls) = (edge.Slowdown, edge.IsTcp ? "turns" : "requests");
        var usual = $"against {Duration(slowdown.Usual)} before";
        return slowdown switch
        {
            { Now: >= LatencyStep.OverdueSeconds } when !edge.IsTcp => $"requests wait for over 5s, {usual}",
            { IsOfMostCalls: true } => $"most {calls} take about {Duration(slowdown.Now)}, {usual}",
            { Newest.OldestWait: >= LatencyStep.OverdueSeconds and var wait } => $"a client has been waiting for {Duration(wait)}, {usual}",
            _ => $"its slow {calls} take about {Duration(slowdown.Now)}, {usual}",
        };
    }

    private string Summary(SlowEdge edge)
    {
        var age = facts.Now - DateTimeOffset.FromUnixTimeMilliseconds(edge.Slowdown.SinceMs);
        return $"{edge.Name} became slow {Finding.Round(age)} ago: {Figures(edge)}.";
    }

    private Finding Describe(List<SlowEdge> path)
    {
        var deepest = path[^1];
        var fix = deepest switch
        {
            { Datacenter.Length: > 0 } => $"Go on with `konsulctl check --datacenter {deepest.Datacenter}`, and check the network to it.",
            { IsTcp: true } => $"Look for slow queries, locks and overload at {deepest.Destination}, and at the network to it.",
            _ => $"Find out why {deepest.Destination} is slow. `konsulctl stat {deepest.Destination} --by route` shows which routes are.",
        };
        var waiting = path.SkipLast(1).Select(edge => $"{edge.Name} waits for it: {Figures(edge)}.");
        return Finding.Warning(Summary(deepest), fix) with { Details = [.. waiting.Reverse()] };
    }

    /// <param name="slow">Edges of one source.</param>
    /// <returns>Null unless they, or requests above them, have become noticeably slow.</returns>
    private List<SlowEdge>? PathThrough(List<SlowEdge> slow)
    {
        if (slow.Find(edge => !edge.IsTcp && edge.IsNoticeable) is { } requests)
            return Descend(requests);
        var fromCallers = facts.Aliases.AllNamesOf([slow[0].Source]).SelectMany(RequestsTo).Select(Descend);
        return fromCallers.FirstOrDefault(path => path.Exists(slow.Contains));
    }

    /// <summary>At each service, it takes the slow edge on which most time is spent.</summary>
    private List<SlowEdge> Descend(SlowEdge top)
    {
        List<SlowEdge> path = [top];
        while (path is [.., { Datacenter: "" } last] && path.Count < MaxDepth)
        {
            var next = facts.Aliases.IdentitiesOf(last.Destination).SelectMany(From)
                .Where(edge => !path.Exists(above => above.Name == edge.Name))
                .Where(edge => MayExplain(edge, last))
                .MaxBy(edge => edge.Slowdown.Newest.Busy);
            if (next is null)
                break;
            path.Add(next);
        }

        return path;
    }

    private List<SlowEdge> From(string source) => _below.TryGetValue(source, out var known)
        ? known
        : _below[source] = [.. Judge(seriesOf(source).Where(series => !series.Key.Inbound && series.Key.Source == source), Measurable)];

    /// <summary>The destination's view is used only for callers that do not report here.</summary>
    private IEnumerable<SlowEdge> RequestsTo(string service) => Judge(
        from series in seriesOf(service)
        where series.Key.Destination == service && series.Key.Protocol != Protocol.Tcp
        where !series.Key.Inbound || series.Key.Source.Length == 0 || series.Key.Datacenter.Length > 0
        select series,
        Noticeable);

    private IEnumerable<SlowEdge> Judge(IEnumerable<TrafficSnapshot.Series> all, double leastRise) =>
        from series in all
        let key = series.Key
        where key.CountedBy == CountedBy.Proxy && (key.Source.Length == 0 || facts.Sees.Service(key.Source))
        where facts.Sees.Service(key.Destination)
        group series by (key.Source, key.Destination, Datacenter: key.Inbound ? "" : key.Datacenter, IsTcp: key.Protocol == Protocol.Tcp)
        into edge
        let slowdown = Slowdown.Find([.. edge], leastRise, facts.Now.ToUnixTimeMilliseconds(), () => ReportedUntil(edge.First().Owner))
        where slowdown is not null
        select new SlowEdge(edge.Key.Source, edge.Key.Destination, edge.Key.Datacenter, edge.Key.IsTcp, slowdown);

    private long ReportedUntil(string service) => facts.LastReportOf(service)?.ToUnixTimeMilliseconds() ?? 0;

    /// <param name="Datacenter">Of the destination; empty for this one.</param>
    private sealed record SlowEdge(string Source, string Destination, string Datacenter, bool IsTcp, Slowdown Slowdown)
    {
        public string Name { get; } =
            $"{(Source.Length > 0 ? Source : "(external)")} => {Destination}{(Datacenter.Length > 0 ? $" in {Datacenter}" : "")}";

        public bool IsNoticeable => Slowdown.Now - Slowdown.Usual >= Noticeable;
    }
}
