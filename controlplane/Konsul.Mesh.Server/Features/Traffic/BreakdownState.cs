using Google.Protobuf;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// A series for each route, status and instance of each edge. Breakdowns have their own memory and gaps, so that their limits affect no
/// other result. As memory runs out, rows first keep a shorter history, and then only failing ones are added. Not thread-safe.
/// </summary>
internal sealed class BreakdownState(long capacity, EdgeSeries.Scratch scratch)
{
    /// <summary>Separates the node from the proxy ID in the key of an instance that reported for itself.</summary>
    public const char NodeSeparator = '\n';

    /// <summary>The share of the pool that only failing rows may take.</summary>
    private const double FailureReserve = 0.2;

    private readonly MemoryAccount.Pool _pool = new(capacity);
    private readonly Dictionary<TableKey, Table> _tables = [];
    private readonly TrafficStats _stats = new();

    public GapSet Gaps { get; } = new();

    public long UsedBytes => _pool.Used;

    public void Apply(TrafficEntry entry, long start, long end, long now)
    {
        var instance = $"{entry.Node}{NodeSeparator}{entry.ProxyId}";
        foreach (var edge in entry.Interval.Edges)
        {
            var key = new EdgeKey(edge.Inbound, edge.Source, edge.Destination, edge.Datacenter, "", edge.Protocol);
            if (edge.Inbound)
                Add(key, Dimension.Instance, instance, edge);
            foreach (var row in edge.Breakdown)
                Add(key, row.Dimension, row.Key, row.Counts);
            if (edge is { Inbound: true, Requests: > 0, Breakdown.Count: 0 })
            {
                Add(key, Dimension.Route, "", edge);
                Add(key, Dimension.Status, "", edge);
            }
            else if (edge is { Inbound: false, Errors: > 0 } && !entry.Interval.IncludesBreakdowns)
            {
                AddGap(entry.Service, start, end);
            }
        }

        void Add(EdgeKey edge, Dimension by, string name, EdgeReport counts)
        {
            _stats.Set(counts);
            if (_stats is { IsEmpty: true, HasOutcomes: false })
                return;
            var (key, isFailing) = (new TableKey(edge, entry.Service, by), counts.Errors > 0);
            var series = Find(key, name, isFailing, end) ?? Find(key, "", isFailing, end);
            if (series?.TryAppend(start, end, _stats, now, scratch) != true)
                AddGap(entry.Service, start, end);
        }
    }

    /// <summary>The rows of some destinations that have records after a time.</summary>
    public List<Row> Rows(Dimension dimension, HashSet<string> destinations, long after) =>
    [
        .. from table in _tables
           where table.Key.By == dimension && destinations.Contains(table.Key.Edge.Destination)
           from row in table.Value.Rows
           where row.Value.End >= after
           select new Row(row.Key, new(table.Key.Edge, table.Key.Owner, row.Value.Records, row.Value.BaseMs), row.Value.DiscardedUntil),
    ];

    public void RemoveExpired(long now)
    {
        foreach (var (key, table) in _tables)
        {
            var before = table.Rows.Count;
            foreach (var (name, series) in table.Rows)
            {
                if (now - series.End > EdgeSeries.RetentionMs && table.Rows.Remove(name))
                    series.Account.Take(-BytesOf(name) - series.Capacity - (table.Rows.Count == 0 ? key.Bytes : 0));
            }

            if (table.Rows.Count == 0)
                _tables.Remove(key);
            else if (table.Rows.Count < before)
                table.Trim();
        }

        Gaps.RemoveBefore(now - EdgeSeries.RetentionMs);
        _pool.RemoveEmpty();
    }

    public IEnumerable<IMessage> Export()
    {
        foreach (var gap in Gaps.All)
            yield return gap.Clone();
        foreach (var (key, table) in _tables)
        {
            foreach (var (name, series) in table.Rows)
            {
                var edge = key.Edge.ToStored(key.Owner);
                (edge.Records, edge.BaseMs) = (UnsafeByteOperations.UnsafeWrap(series.Records), series.BaseMs);
                yield return new StoredBreakdown { Edge = edge, Dimension = key.By, Key = name, DiscardedUntilMs = series.DiscardedUntil };
            }
        }
    }

    /// <param name="local">Converts a time of the other server.</param>
    public void Import(TrafficCopyPage page, Func<long, long> local)
    {
        if (!page.IncludesBreakdowns)
            AddGap("", local(page.SinceMs), local(page.NowMs));
        foreach (var gap in page.BreakdownGaps)
            AddGap(gap.Subject, local(gap.FromMs), local(gap.ToMs));
        foreach (var row in page.Breakdowns)
        {
            var key = new TableKey(EdgeKey.Of(row.Edge), row.Edge.Owner, row.Dimension);
            if (TryAdd(key, row.Key, reserve: 0, local(row.Edge.BaseMs), row.Edge.Records.Span) is { } series)
                series.DiscardedUntil = local(row.DiscardedUntilMs);
            else
                AddGap(key.Owner, local(page.SinceMs), local(page.NowMs));
        }
    }

    /// <summary>The heap size of a row without its records, with its entries in the table and the limiter.</summary>
    private static int BytesOf(string name) => 176 + (2 * name.Length) + (32 * name.AsSpan().Count('/'));

    private void AddGap(string service, long from, long to) => Gaps.Add(GapKind.NoBreakdown, service, from, to);

    private EdgeSeries? Find(TableKey key, string name, bool isFailing, long baseMs)
    {
        if (_tables.TryGetValue(key, out var table))
        {
            if (table.Limiter is { } limiter && !table.Rows.ContainsKey(name))
                name = limiter.Generalize(name, isFailing, stackalloc char[name.Length + 1]).ToString();
            if (table.Rows.TryGetValue(name, out var series))
                return series;
            var isOwnInstance = key is { By: Dimension.Instance, Edge.Inbound: true };
            if (name.Length > 0 && !isOwnInstance && table.Rows.Count >= RouteLimiter.Capacity(isFailing))
                return null;
        }

        return TryAdd(key, name, isFailing ? 0 : FailureReserve, baseMs, []);
    }

    private EdgeSeries? TryAdd(TableKey key, string name, double reserve, long baseMs, ReadOnlySpan<byte> records)
    {
        // A namespace is one tenant, however many services it registers.
        var ns = QualifiedName.NamespaceOf(key.Owner);
        var account = _pool.Of(ns == Names.DefaultNamespace ? key.Owner : ns + QualifiedName.Separator);
        var (table, size) = (_tables.GetValueOrDefault(key), Math.Max(records.Length, EdgeSeries.MinDiscardingBytes));
        if (!account.TryTakeLeaving(reserve, BytesOf(name) + size + (table is null ? key.Bytes : 0)))
            return null;
        table ??= _tables[key] = new Table(key.By);
        table.Limiter?.Add(name);
        var buffer = new byte[size];
        records.CopyTo(buffer);
        return table.Rows[name] = new EdgeSeries(account, baseMs, buffer, records.Length) { DiscardsOldest = true };
    }

    /// <param name="Name">As in <see cref="BreakdownRow.Key"/>.</param>
    internal sealed record Row(string Name, TrafficSnapshot.Series Series, long DiscardedUntil);

    private readonly record struct TableKey(EdgeKey Edge, string Owner, Dimension By)
    {
        public int Bytes => Edge.Bytes + (By == Dimension.Route ? 320 : 128);
    }

    private sealed class Table(Dimension by)
    {
        public Dictionary<string, EdgeSeries> Rows { get; } = [];

        public RouteLimiter? Limiter { get; private set; } = by == Dimension.Route ? new() : null;

        /// <summary>Frees the memory and the names of removed rows.</summary>
        public void Trim()
        {
            Rows.TrimExcess();
            Limiter = Limiter is null ? null : new();
            foreach (var name in Rows.Keys)
                Limiter?.Add(name);
        }
    }
}
