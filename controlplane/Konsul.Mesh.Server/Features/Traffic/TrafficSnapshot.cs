using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The statistics of a window as the store held them, and the queries on them. It needs no lock.</summary>
/// <param name="window">With the gaps of all that it is about.</param>
/// <param name="length">The requested length of the window, in milliseconds.</param>
/// <param name="datacenter">This server's.</param>
/// <param name="series">Those with records in the window.</param>
/// <param name="coverage">From <see cref="ProxyLedger.Coverage"/>.</param>
/// <param name="aliases">Of the current catalog.</param>
internal sealed class TrafficSnapshot(
    TrafficWindow window, long length, string datacenter, List<TrafficSnapshot.Series> series,
    Dictionary<string, (long From, long To)> coverage, ServiceAliases aliases)
{
    /// <summary>Response flags of requests that the destination's proxy never saw.</summary>
    public static readonly string[] NeverArrived = ["UH", "NR", "UO", "UF"];

    private readonly long _now = window.To.ToUnixTimeMilliseconds();

    public TrafficWindow Window => window;

    /// <summary>Each end's own view of each edge. A series has all of its records, also those before the window.</summary>
    public IReadOnlyList<Series> AllSeries => series;

    /// <summary>Each source's series of <see cref="RequestOutcome.Unrouted"/> requests. They are on no edge.</summary>
    public IReadOnlyList<Series> Unrouted { get; init; } = [];

    public ServiceAliases Aliases => aliases;

    /// <summary>The series within this datacenter, under each identity whose proxies may have received their calls.</summary>
    private ILookup<(string Source, string Identity), Series> ByIdentity => field ??= (
        from one in series
        where one.Key.Datacenter.Length == 0 && one.Key.CountedBy != CountedBy.Library
        from identity in one.Key.Inbound ? [one.Key.Destination] : aliases.IdentitiesOf(one.Key.Destination)
        select (Key: (one.Key.Source, identity), one)).ToLookup(s => s.Key, s => s.one);

    /// <summary>The services at the ends of the selected edges.</summary>
    public HashSet<string> Ends(Func<string, string, bool> include) =>
        [.. series.Where(s => include(s.Key.Source, s.Key.Destination)).SelectMany(s => new[] { s.Key.Source, s.Key.Destination })];

    /// <param name="include">Selects by source and destination; null for all.</param>
    /// <param name="reporter">By source and destination; null for both ends.</param>
    public List<TrafficEdge> Edges(Func<string, string, bool>? include = null, Func<string, string, Reporter>? reporter = null)
    {
        var edges = new Dictionary<EdgeKey, TrafficEdge>();
        foreach (var (resolved, part) in Resolve(include, reporter, bySubset: true))
        {
            var key = resolved with { CountedBy = CountedBy.Proxy };
            if (edges.TryGetValue(key, out var edge))
            {
                part.AddTo(edge.Stats, part.Total);
                continue;
            }

            var (source, sourceDatacenter, destination, destinationDatacenter) = key.Pair;
            _ = ProtocolMapping.TryToModel(key.Protocol, out var protocol);
            edge = edges[key] = new TrafficEdge(
                source, Named(sourceDatacenter), destination, Named(destinationDatacenter), key.Subset, protocol, new TrafficStats());
            part.AddTo(edge.Stats, part.Total);
        }

        return [.. edges.Values];
    }

    /// <summary>Like <see cref="Edges"/>, but calls to a Kubernetes Service appear under both its name and its pods' identity.</summary>
    public List<TrafficEdge> EdgesByEitherName(Func<string, string, bool> include, Func<string, string, Reporter>? reporter = null) =>
    [
        .. Edges((from, to) => include(from, to) && !aliases.IsAlias(to), reporter),
        .. Edges((from, to) => include(from, to) && aliases.IsAlias(to), reporter),
    ];

    /// <summary>The selected edges' sum in each step of the requested window; null where nothing was reported.</summary>
    /// <remarks>Seconds is the part of the step that reports cover, which is less than a step at either end.</remarks>
    /// <param name="reported">The part of the window that the mesh's proxies have reported.</param>
    /// <param name="hasSubset">Selects calls by their subset; null for all. Only a source's reports name a subset.</param>
    public (long StepMs, List<(DateTimeOffset Time, double Seconds, TrafficStats? Stats)> Points) Points(
        (long From, long To) reported, Func<string, string, bool> include, Func<string, string, Reporter>? reporter = null,
        Func<string, bool>? hasSubset = null)
    {
        var step = EdgeSeries.StepMs(length);
        var first = (_now - length) / step * step;
        var (from, to) = (Math.Max(first, reported.From), reported.To);
        var count = (int)((to - first + step - 1) / step);
        var sums = Enumerable.Range(0, Math.Max(count, 0)).Select(_ => new TrafficStats()).ToArray();
        foreach (var (_, part) in Resolve(include, reporter, bySubset: false).Where(one => hasSubset?.Invoke(one.Edge.Subset) ?? true))
        {
            for (var record = part.Series.Read(); record.MoveNext();)
            {
                for (var i = Math.Max(0, (record.Start - first) / step); i < count && first + (i * step) < record.End; i++)
                {
                    var (start, end) = Period(i);
                    var overlap = record.Overlap(start, end);
                    if (overlap == 0)
                        continue;
                    var (share, target) = (overlap / (record.End - record.Start), part.IsWhole ? sums[i] : new TrafficStats());
                    record.AddTo(target, share, overlap / (end - start), share * 1000 / (end - start));
                    if (target != sums[i])
                        part.AddTo(sums[i], part.Divide?.Invoke(target) ?? target);
                }
            }
        }

        return (step, [.. sums.Select((sum, i) => (
            DateTimeOffset.FromUnixTimeMilliseconds(first + (i * step)),
            (Period(i).End - Period(i).Start) / 1000d,
            Period(i).End > Period(i).Start ? sum : null))]);

        (long Start, long End) Period(long i) => (Math.Max(from, first + (i * step)), Math.Min(to, first + ((i + 1) * step)));
    }

    private static double Calls(TrafficStats stats) =>
        stats.Values[TrafficStats.RequestsIndex] + stats.Values[TrafficStats.ConnectionsIndex];

    private static bool IsTcp(Part part) => part.Series.Key.Protocol == Protocol.Tcp;

    /// <summary>Whether a proxyless client counted calls that a proxy of the destination counts too.</summary>
    private static bool IsCountedTwice(Part part) => part.Series.Key.CountedBy == CountedBy.LibraryAndDestination;

    private string Named(string other) => other.Length > 0 ? other : datacenter;

    /// <summary>
    /// Decides how much of each series counts. The source's view counts in full: it includes requests that never arrived, and counts a
    /// retried request once. The destination's view adds only what the source's proxies cannot have reported.
    /// </summary>
    /// <remarks>
    /// A proxyless client knows less than a proxy: no latency, and no kind of failure. So its view gives way wherever the destination
    /// reports the same requests, and then only divides those among subsets.
    /// </remarks>
    private IEnumerable<(EdgeKey Edge, Part Part)> Resolve(
        Func<string, string, bool>? include, Func<string, string, Reporter>? reporter, bool bySubset)
    {
        var incomplete =
            window.Gaps.Where(g => g.Kind is not (GapKind.BeforeStart or GapKind.Proxyless)).Select(g => g.Subject).ToHashSet();
        foreach (var pair in series.Where(s => include?.Invoke(s.Key.Source, s.Key.Destination) != false).GroupBy(s => s.Key.Pair))
        {
            var parts = PartsOf(pair);
            var (source, destination) = (pair.Key.Source, pair.Key.Destination);
            var isLocal = pair.Key is { SourceDatacenter: "", Datacenter: "" };
            bool IsIncluded(string other) => include?.Invoke(source, other) != false;
            var outbound = parts.FindAll(p => !p.Series.Key.Inbound);
            var sent = outbound.FindAll(p => p.Series.Key.CountedBy != CountedBy.Library);
            if (isLocal && sent.Count > 0)
                parts.AddRange(aliases.IdentitiesOf(destination).Where(id => !IsIncluded(id)).SelectMany(id => ReceivedBy(id, sent)));
            var end = reporter?.Invoke(source, destination) ?? Reporter.Both;
            if (end == Reporter.Both && isLocal && sent.Exists(IsCountedTwice) && ReportsRequests(source, destination))
                outbound.RemoveAll(IsCountedTwice);
            var own = end == Reporter.Destination
                ? parts.Where(p => p.Series.Key.Inbound).SelectMany(p => BySubset(p, bySubset ? sent : []))
                : outbound.Select(p => (p.Series.Key, p));
            foreach (var item in own)
                yield return item;
            if (end != Reporter.Both)
                continue;

            // The source reports calls to these pods under the name of the Service that it called.
            var related = isLocal ? ByIdentity[(source, destination)] : [];
            sent.AddRange(PartsOf(related.Where(s => s.Key.Destination != destination && IsIncluded(s.Key.Destination))));
            var fromLibraries = sent.FindAll(IsCountedTwice);
            sent.RemoveAll(IsCountedTwice);
            var isPartlySent = fromLibraries.Count > 0 || incomplete.Contains(source) || incomplete.Contains("");
            foreach (var part in parts.Where(p => p.Series.Key.Inbound))
            {
                var key = part.Series.Key;
                var alike = sent.FindAll(p => IsTcp(p) == IsTcp(part));

                // Connections at the destination may carry the source's requests; requests there add detail to the source's connections.
                var weight = sent.Count == 0 || (alike.Count == 0 && !IsTcp(part)) ? 1
                    : isPartlySent ? Excess(part, parts, alike)
                    : 0;
                var shares = weight > 0 ? BySubset(part with { Weight = weight }, bySubset && !IsTcp(part) ? fromLibraries : []) : [];
                foreach (var (edge, share) in shares)
                    yield return (edge.Datacenter.Length > 0 ? edge : edge with { Inbound = false }, share);
                if (weight < 1 && part.Total.Denied > 0 && sent.TrueForAll(p => p.Total.Denied == 0))
                    yield return (sent.MaxBy(p => Calls(p.Total)).Series.Key, part with { Weight = 1 - weight, OnlyDenials = true });
            }
        }
    }

    /// <summary>Whether the destination's proxies have reported any request from the source.</summary>
    private bool ReportsRequests(string source, string destination) =>
        PartsOf(aliases.IdentitiesOf(destination).SelectMany(identity => ByIdentity[(source, identity)]))
            .Exists(p => p.Series.Key.Inbound && !IsTcp(p));

    private List<Part> PartsOf(IEnumerable<Series> some) => [.. some.Select(s => new Part(s, Total(s), 1)).Where(p => !p.Total.IsEmpty)];

    /// <summary>One Service's share of what an identity received from a source, which alone knows the Service that it called.</summary>
    private IEnumerable<Part> ReceivedBy(string identity, List<Part> sent)
    {
        var called = sent[0].Series.Key;
        var parts = PartsOf(ByIdentity[(called.Source, identity)]).ToLookup(p => p.Series.Key.Inbound);
        var (own, all) = (Sum(sent), Sum(parts[false]));
        return parts[true].Select(p => p with
        {
            Series = p.Series with { Key = p.Series.Key with { Destination = called.Destination } },
            Total = Share(p.Total, own, all),
            Divide = stats => Share(stats, own, all),
        });
    }

    private static TrafficStats Sum(IEnumerable<Part> parts)
    {
        var sum = new TrafficStats();
        foreach (var part in parts)
            sum.Add(part.Total);
        return sum;
    }

    /// <summary>Scales each received count by the ratio of <paramref name="own"/> to <paramref name="all"/>.</summary>
    private static TrafficStats Share(TrafficStats received, TrafficStats own, TrafficStats all)
    {
        var share = new TrafficStats();
        share.Add(received, Calls(all) > 0 ? Calls(own) / Calls(all) : 1);
        foreach (var (i, total) in all.Values.Index().Where(value => value.Item > 0))
            share.Values[i] = received.Values[i] * own.Values[i] / total;
        foreach (var (flag, total) in all.Flags.Where(flag => flag.Value > 0 && received.Flags.ContainsKey(flag.Key)))
            share.SetFlag(flag, received.Flags[flag] * own.Flags.GetValueOrDefault(flag) / total);
        return share;
    }

    /// <summary>Only the source knows the subset, so each of the destination's counts is divided in the source's proportions.</summary>
    private static IEnumerable<(EdgeKey Edge, Part Part)> BySubset(Part received, List<Part> sent)
    {
        var calls = sent.Sum(p => Calls(p.Total));
        if (calls == 0 || sent.TrueForAll(p => p.Series.Key.Subset.Length == 0))
            return [(received.Series.Key, received)];
        var claimed = Sum(sent);
        return sent.Select(subset => (
            received.Series.Key with { Subset = subset.Series.Key.Subset },
            received with { Total = Share(received.Total, subset.Total, claimed) }));
    }

    /// <summary>The share of what the destination received that no source has reported.</summary>
    private static double Excess(Part part, List<Part> all, List<Part> sent)
    {
        var received = all.Where(p => p.Series.Key.Inbound && IsTcp(p) == IsTcp(part)).Sum(p => Calls(p.Total));
        var arrived = sent.Sum(p => Math.Max(0, Calls(p.Total) - NeverArrived.Sum(p.Total.Flags.GetValueOrDefault)));
        return received > arrived ? 1 - (arrived / received) : 0;
    }

    /// <summary>Counts whole intervals. The rate ends where all the service's proxies have reported, or it would sag.</summary>
    public TrafficStats Total(Series one)
    {
        var (from, to) = coverage.GetValueOrDefault(one.Owner, (window.From.ToUnixTimeMilliseconds(), _now));
        var total = new TrafficStats();
        var record = one.Read();
        if (!record.MoveNext())
            return total;
        from = Math.Max(to - length, Math.Min(from, record.Start));
        do
        {
            var (counted, overlap) = (record.End > _now - length, record.Overlap(from, to));
            var rate = overlap > 0 ? overlap * 1000 / (record.End - record.Start) / (to - from) : 0;
            if (counted || overlap > 0)
                record.AddTo(total, counted ? 1 : 0, record.Start < to && to <= record.End ? 1 : 0, rate);
        }
        while (record.MoveNext());
        return total;
    }

    internal sealed record Series(EdgeKey Key, string Owner, ReadOnlyMemory<byte> Records, long BaseMs)
    {
        public SeriesRecords Read() => new(Records.Span, BaseMs);
    }

    /// <summary>A series and how much of it counts. Of calls that the source counted, only denials do, which it cannot see.</summary>
    private readonly record struct Part(Series Series, TrafficStats Total, double Weight, bool OnlyDenials = false)
    {
        /// <summary>Reduces a step of the series as <see cref="Total"/> was reduced; null if it was not.</summary>
        public Func<TrafficStats, TrafficStats>? Divide { get; init; }

        public bool IsWhole => Weight == 1 && !OnlyDenials && Divide is null;

        public void AddTo(TrafficStats sum, TrafficStats stats)
        {
            if (OnlyDenials)
                sum.Values[TrafficStats.DeniedIndex] += stats.Values[TrafficStats.DeniedIndex] * Weight;
            else
                sum.Add(stats, Weight);
        }
    }
}
