using System.Runtime.InteropServices;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Selects the reports of this datacenter that count for a rollout. Serves one request.</summary>
/// <param name="traffic">Also covers the time of the baseline.</param>
internal sealed class CallSampler(
    SampleRequest request, TrafficSnapshot traffic, MeshPolicy policy, string datacenter, TimeSpan reportInterval)
{
    private const int MaxIntervals = 60;
    private const int MinSteadyIntervals = 4;

    /// <summary>Steady calls can seem to pause for this many intervals: old records are merged, and new ones are on their way.</summary>
    private const int MaxSteadyPause = 4;

    private readonly ServiceAliases _aliases = traffic.Aliases;
    private readonly long _reportIntervalMs = (long)reportInterval.TotalMilliseconds;
    private readonly long _now = traffic.Window.To.ToUnixTimeMilliseconds();
    private readonly ILookup<string, EdgeKey> _edges = traffic.AllSeries.ToLookup(series => series.Key.Source, series => series.Key);

    /// <summary>Who has counted the calls that each source sent.</summary>
    private readonly ILookup<string, CountedBy> _counters = traffic.AllSeries.Select(series => series.Key).Where(edge => !edge.Inbound)
        .ToLookup(edge => edge.Source, edge => edge.CountedBy);

    private readonly ILookup<string, string>? _predicted = request.Predicted?.ToLookup(p => p.Source, p => p.Destination);
    private readonly Dictionary<CallGroup, SortedDictionary<long, TrafficStats>> _groups = [];
    private readonly HashSet<(int Scope, string Service)> _reporters = [];
    private readonly ReceivedLoad _load = new(traffic);
    private readonly Dictionary<(int Scope, string Destination), List<(long From, long To)>> _floods = [];
    private bool _lacksLatency;

    /// <summary>What counts of one end's view of an edge.</summary>
    private enum View
    {
        Whole,
        OnlyDenials,

        /// <summary>It counts only in the group of its destination and subset.</summary>
        OnlyDestination,

        /// <summary>It counts in all other groups.</summary>
        WithoutDestination,
    }

    /// <summary>The time between the reports of the period, if that is longer than one report interval.</summary>
    public TimeSpan ReportPeriod { get; init; } = reportInterval;

    /// <summary>The services whose reports count or would count. <see cref="Take"/> adds those that have calls.</summary>
    public HashSet<string> Concerned { get; } = [.. request.Scopes.SelectMany(scope => NamedBy(scope, traffic.Aliases))];

    private long From => _now - request.AgeMs;

    /// <param name="routes">The breakdown of the calls to some services.</param>
    /// <param name="nacks">The streams that rejected their last update.</param>
    public Sample Take(Func<HashSet<string>, List<BreakdownState.Row>> routes, IEnumerable<StreamStatus> nacks)
    {
        var intervalMs = Math.Max((long)ReportPeriod.TotalMilliseconds, request.AgeMs / MaxIntervals);
        var hasOldDenials = false;
        foreach (var (index, scope) in request.Scopes.Index())
        {
            var edges = traffic.AllSeries.Where(series => Counts(scope, series.Key)).ToList();
            if (scope is { Source: null, HasWildcard: false })
                hasOldDenials |= edges.RemoveAll(series => !Allows(series.Key.Source, series.Key.Destination) && Predates(series)) > 0;

            // A change to a gateway's hosts or routes can leave its requests without a destination.
            foreach (var series in edges.Concat(traffic.Unrouted.Where(unrouted => scope.IsFrom(unrouted.Key.Source, _aliases))))
                Add(index, series, intervalMs);
            foreach (var series in edges.Where(series => request.IsTrial && series.Key.Inbound))
                AddReceived(index, series, intervalMs);
            if (scope.HasWildcard)
                continue;

            // Paths stay within their namespace, because the evidence is shown to the entry's owner.
            var own =
                edges.Select(e => e.Key.Destination).Where(d => QualifiedName.NamespaceOf(d) == QualifiedName.NamespaceOf(scope.Subject));
            var counted = edges.Select(series => series.Key with { Subset = "" }).ToHashSet();
            foreach (var row in routes([.. own]).Where(row => row.Name.Length > 0 && counted.Contains(row.Series.Key)))
                Add(index, row.Series, intervalMs, row.Name);
        }

        var groups = _groups.Select(group => SeriesOf(group.Key, group.Value, intervalMs));
        var reporters = _reporters.Select(r => r.Service).ToHashSet();
        Concerned.UnionWith(reporters);
        List<string> notes = hasOldDenials
            ? ["A destination of the routes already denied a caller, whose calls to it are not judged."]
            : [];
        if (traffic.Window.Gaps.Any(gap => gap.To.ToUnixTimeMilliseconds() > From && reporters.Contains(gap.Subject)))
            notes.Add($"Some traffic reports of {datacenter} are missing. `konsulctl stat` lists the gaps.");
        if (_floods.Values.Any(floods => floods.Count > 0))
            notes.Add("Calls to a service are not judged while another caller floods it.");
        if (_lacksLatency)
            notes.Add("Some calls of proxyless clients are judged without their routes and exact latency, which no proxy reports.");
        return new([.. groups], [.. nacks.SelectMany(EvidenceOf).DistinctBy(nack => nack.Group.Source)], notes)
        {
            IncludesOutcomes = true,
            HasHeldCalls = request.IsTrial && traffic.AllSeries.Any(IsRecentCallToHeld),
        };
    }

    private static IEnumerable<string> NamedBy(CallScope scope, ServiceAliases aliases) => scope.Services
        .Append(scope.Source ?? scope.Subject).Where(name => !Model.Intentions.Intention.IsWildcard(name)).SelectMany(aliases.IdentitiesOf);

    private Sample.Series SeriesOf(CallGroup group, SortedDictionary<long, TrafficStats> intervals, long intervalMs)
    {
        var first = intervals.Keys.First();
        var seconds = Math.Max(intervalMs, request.AgeMs - (first * intervalMs)) / 1000d;
        var (pause, longestPause) = (0, 0);
        for (var interval = first; interval * intervalMs < request.AgeMs; interval++)
        {
            var start = From + (interval * intervalMs);
            pause = intervals.ContainsKey(interval) || IsSkipped(start, start + intervalMs) ? 0 : pause + 1;
            longestPause = Math.Max(longestPause, pause);
        }

        var isSteady = intervals.Count >= MinSteadyIntervals && longestPause <= MaxSteadyPause;
        return new(group, [.. StartedCalls.Of(intervals.Values)], seconds) { IsSteady = isSteady, Numbers = [.. intervals.Keys] };
    }

    private bool Counts(CallScope scope, EdgeKey edge)
    {
        if (ExternalHost.IsAuthority(edge.Destination) || !scope.Reaches(edge.Destination, _aliases))
            return false;
        if (scope.Source is not null)
            return scope.IsFrom(edge.Source, _aliases);
        if (scope.HasWildcard)
            return Allows(edge.Source, edge.Destination);

        // The caller must be a legitimate one of the old destinations. A new destination that denies it is the change's fault.
        var old = Backends(scope);
        var admitted = old.FindAll(service => Allows(edge.Source, service));
        var hasCalled = traffic.Window.From.ToUnixTimeMilliseconds() > From
            || _edges[edge.Source].Any(other => (scope with { Services = scope.Before }).Reaches(other.Destination, _aliases));
        return hasCalled && admitted.Count > 0
            && (admitted.Contains(scope.Subject) || admitted.Contains(edge.Destination) || !old.Contains(edge.Destination));
    }

    private bool IsRecentCallToHeld(TrafficSnapshot.Series series)
    {
        var isToHeld = Model.Catalog.GuardedVersions.SubsetBehind(series.Key.Subset) is not null;
        if (!isToHeld || !request.Scopes.Any(scope => scope.Reaches(series.Key.Destination, _aliases)))
            return false;

        for (var record = series.Read(); record.MoveNext();)
        {
            if (record.End > From)
                return true;
        }

        return false;
    }

    private bool IsSkipped(long start, long end) => request.Skipped.Any(p => start < _now - p.EndAgeMs && end > _now - p.StartAgeMs);

    /// <summary>When another caller has overloaded the destination. A change to this caller's calls is not what delays them then.</summary>
    private List<(long From, long To)> FloodsByOthers(int index, string destination)
    {
        var scope = request.Scopes[index];
        if (scope.Source is null)
            return [];
        return CollectionsMarshal.GetValueRefOrAddDefault(_floods, (index, destination), out _) ??=
        [
            .. from identity in _aliases.IdentitiesOf(destination)
               from period in _load.Overloads(identity, since: From)
               let flooder = CallerLoad.FlooderAmong(_load.Callers(identity, period))
               where flooder is not null && !scope.IsFrom(flooder.Caller, _aliases)
               select (period.From - _reportIntervalMs, period.To + _reportIntervalMs),
        ];
    }

    /// <summary>Whether an edge had calls in the time of the baseline, so that the change is not what leads there.</summary>
    private bool Predates(TrafficSnapshot.Series series)
    {
        var change = _now - request.ChangeAgeMs;
        for (var record = series.Read(); record.MoveNext();)
        {
            if (change - record.End is >= 0 and var age && age < SampleCollector.BaselinePeriod.TotalMilliseconds
                && !IsSkipped(record.Start, record.End))
                return true;
        }

        return false;
    }

    /// <summary>Leaves out the names that only route, because no proxy enforces their intentions.</summary>
    private List<string> Backends(CallScope scope) =>
        scope.Before.Where(policy.View.Catalog.HasService).ToList() is [_, ..] registered ? registered : [.. scope.Before];

    /// <summary>Whether intentions let the source make any call to the service.</summary>
    private bool Allows(string source, string service) => source.Length == 0 || PeeredName.IsPeered(service)
        || _aliases.IdentitiesOf(service).Any(id => CallPrediction.Of(policy.For(id).Decide(source), PartialRequest.Any).Verdict != false);

    /// <summary>
    /// Both ends report most calls, and this decides which view counts. A caller's proxy sees every outcome but the denial of a TCP
    /// connection. A proxyless caller sees little but the subset, so the destination's view counts for the rest, if there is one. Between
    /// datacenters each counts its own view, because the other may be cut off.
    /// </summary>
    private View ViewOf(EdgeKey edge)
    {
        if (edge.Datacenter.Length > 0)
            return View.Whole;
        var counters = _counters[edge.Source];
        var hasProxy = counters.Contains(CountedBy.Proxy);
        if (edge.Inbound)
            return hasProxy ? View.OnlyDenials : counters.Contains(CountedBy.LibraryAndDestination) ? View.WithoutDestination : View.Whole;
        if (edge.CountedBy == CountedBy.Proxy)
            return View.Whole;

        // Where the caller also has proxies, the destination cannot tell their calls from the library's.
        var identities = _aliases.IdentitiesOf(edge.Destination);
        var isReceived = edge.CountedBy == CountedBy.LibraryAndDestination && !hasProxy
            && _edges[edge.Source].Any(other => other.Inbound && identities.Contains(other.Destination));
        _lacksLatency |= !isReceived;
        return isReceived ? View.OnlyDestination : View.Whole;
    }

    private List<CallGroup> GroupsOf(int index, EdgeKey edge, View view)
    {
        var (scope, total) = (request.Scopes[index], new CallGroup(datacenter, index));
        if (edge.Destination.Length == 0)
            return [total];

        List<CallGroup> groups = [];

        // The arms of a trial are made of the calls that a proxy divided between them. What instances receive has groups of its own.
        var isOfArm = edge is { Inbound: false, CountedBy: CountedBy.Proxy };
        if (request.IsTrial ? isOfArm : view != View.WithoutDestination)
            groups.Add(total with { Destination = edge.Destination, Subset = scope.HasWildcard ? "" : edge.Subset });
        if (view == View.OnlyDestination)
            return groups;

        groups.Add(total);
        var hasOneCaller = scope is { HasWildcard: true, Source: not null };
        if (!hasOneCaller)
            groups.Add(total with { Source = edge.Source });
        return groups;
    }

    /// <summary>Adds what the held instances, or the others, have received from one source, whether or not that reports it too.</summary>
    private void AddReceived(int index, TrafficSnapshot.Series series, long intervalMs)
    {
        var edge = series.Key;
        var group = new CallGroup(datacenter, index, edge.Source, edge.Destination, edge.Subset);
        var stats = new TrafficStats();
        for (var record = series.Read(); record.MoveNext();)
        {
            // The newest reports are left out, or a shared outage would seem to hit only the instance that reports first.
            var isTooNew = record.End > _now - _reportIntervalMs;
            if (record.Start < From || isTooNew || IsSkipped(record.Start, record.End))
                continue;

            stats.Clear();
            record.AddTo(stats, counts: 1, open: 0, rate: 0);
            if (stats is not { IsEmpty: true, HasOutcomes: false })
                Accumulate(group, (record.Start - From) / intervalMs, stats);
        }
    }

    private void Accumulate(CallGroup group, long interval, TrafficStats stats)
    {
        var intervals = CollectionsMarshal.GetValueRefOrAddDefault(_groups, group, out _) ??= [];
        (intervals.GetValueOrDefault(interval) ?? (intervals[interval] = new())).Add(stats);
    }

    private void Add(int index, TrafficSnapshot.Series series, long intervalMs, string? route = null)
    {
        var edge = series.Key;
        var isPredicted = _predicted?[edge.Source].Intersect(_aliases.IdentitiesOf(edge.Destination)).Any() ?? true;
        var view = route is null ? ViewOf(edge) : View.Whole;
        if (view == View.OnlyDenials && (isPredicted || edge.Protocol != Protocol.Tcp))
            return;

        // A gRPC library counts denials among its errors, so its counts say nothing where denials are intended.
        var isProxyless = edge.CountedBy != CountedBy.Proxy;
        if (isProxyless && isPredicted && _predicted is not null)
            return;

        _reporters.Add((index, series.Owner));
        var groups = route is null ? GroupsOf(index, edge, view) : [new(datacenter, index, Route: route)];
        var floods = FloodsByOthers(index, edge.Destination);
        var stats = new TrafficStats();
        for (var record = series.Read(); record.MoveNext();)
        {
            var (start, end) = (record.Start, record.End);
            if (start < From || IsSkipped(start, end) || floods.Exists(flood => start < flood.To && end > flood.From))
                continue;
            stats.Clear();
            var reports = (double)(record.End - record.Start) / _reportIntervalMs;
            record.AddTo(stats, counts: 1, open: isProxyless ? reports : 0, rate: 0);

            // A gRPC library only says how many calls are in progress. By Little's law, their share grows with the time that calls take.
            if (isProxyless)
                stats.AddOutcome(RequestOutcome.Unfinished, Math.Min(stats.OpenConnections, stats.Requests));
            var denied = stats.Denied;
            if (view == View.OnlyDenials)
                stats.Clear();
            stats.Values[TrafficStats.DeniedIndex] = isPredicted ? 0 : denied;
            if (isPredicted)
                stats.Values[edge.Protocol == Protocol.Tcp ? TrafficStats.ConnectionsIndex : TrafficStats.RequestsIndex] -= denied;
            if (stats is { IsEmpty: true, HasOutcomes: false })
                continue;

            var interval = (record.Start - From) / intervalMs;
            foreach (var group in groups)
                Accumulate(group, interval, stats);
        }
    }

    private IEnumerable<Evidence> EvidenceOf(StreamStatus stream)
    {
        if (policy.View.Catalog.Instance(stream.Node, stream.ProxyId) is not { } proxy)
            yield break;
        var service = MeshFacts.ServiceOf(proxy);
        foreach (var (index, scope) in request.Scopes.Index())
        {
            var isCaller = proxy.Proxy?.Upstreams.Any(u => u.DestinationName == scope.Subject) == true
                && Backends(scope).Exists(backend => Allows(service, backend));
            var isAffected = scope.Source is null
                ? isCaller || service == scope.Subject || scope.Reaches(service, _aliases) || _reporters.Contains((index, service))
                : scope.IsFrom(service, _aliases);
            if (isAffected)
                yield return new(new(datacenter, index, service), Assessment.Nack, IsRegression: true, stream.NackError);
        }
    }
}
