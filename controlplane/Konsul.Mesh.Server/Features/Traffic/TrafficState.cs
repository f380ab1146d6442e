using Google.Protobuf;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Everything that a server holds about traffic. Times are Unix milliseconds. Not thread-safe.</summary>
internal sealed class TrafficState
{
    private readonly EdgeSeries.Scratch _scratch = new(new(), [], new(), new());
    private readonly TrafficStats _stats = new();
    private readonly TrafficSettings _settings;
    private readonly Dictionary<EdgeKey, EdgeSeries> _series = [];
    private readonly MultiMap<EdgeKey> _seriesByEnd = new(StringComparer.Ordinal);

    // Separate pools, so that statistics never displace the calls that rehearsal depends on.
    private readonly MemoryAccount.Pool _seriesPool;
    private readonly MemoryAccount.Pool _callPool;

    public TrafficState(TrafficSettings settings, long since)
    {
        (_settings, Since) = (settings, since);
        _seriesPool = new MemoryAccount.Pool(settings.MemoryBytes * 5 / 8);
        _callPool = new MemoryAccount.Pool(settings.MemoryBytes * 5 / 16);
        Breakdowns = new BreakdownState(settings.MemoryBytes / 4, _scratch);
        Ledger = new ProxyLedger(settings, Gaps);
    }

    /// <summary>When the first server began to collect.</summary>
    public long Since { get; }

    public Dictionary<EdgeKey, CallSet> Calls { get; } = [];

    public BreakdownState Breakdowns { get; }

    public GapSet Gaps { get; } = new();

    public ProxyLedger Ledger { get; }

    public long UsedBytes => _seriesPool.Used + _callPool.Used;

    /// <summary>The series that have one of some services at either end.</summary>
    /// <param name="services">Null for all series.</param>
    public IEnumerable<KeyValuePair<EdgeKey, EdgeSeries>> SeriesOf(IEnumerable<string>? services) =>
        services?.SelectMany(service => _seriesByEnd[service]).Distinct().Select(key => KeyValuePair.Create(key, _series[key])) ?? _series;

    public void Apply(TrafficEntry entry, long now)
    {
        if (Ledger.Accept(entry) is not var (start, end))
            return;
        ReportValidator.LimitBreakdowns(entry.Interval);
        Breakdowns.Apply(entry, start, end, now);
        var complete = entry.Interval.Dropped == 0;
        foreach (var edge in entry.Interval.Edges)
        {
            var key = EdgeKey.Of(edge);
            _stats.Set(edge);
            if (_stats is { IsEmpty: true, HasOutcomes: false })
                continue;
            complete &= AddCalls(key, edge, entry.Service, start, end);
            complete &= TryAppend(key);
        }

        if (entry.Interval.Unrouted > 0)
        {
            _stats.Clear();
            _stats.AddOutcome(RequestOutcome.Unrouted, Math.Min(entry.Interval.Unrouted, ReportValidator.MaxCount));
            complete &= TryAppend(new(Inbound: false, entry.Service, Destination: "", Datacenter: "", Subset: "", Protocol.Http));
        }

        if (!complete)
            Gaps.Add(GapKind.Overflow, entry.Service, start, end);

        bool TryAppend(EdgeKey key)
        {
            if (!_series.TryGetValue(key, out var series) && _seriesPool.Of(entry.Service) is var account && account.TryTake(key.Bytes))
                TryAddSeries(key, series = new EdgeSeries(account, end, [], 0));
            return series?.TryAppend(start, end, _stats, now, _scratch) == true;
        }
    }

    public void RemoveExpired(long now)
    {
        var oldest = now - (long)_settings.Retention.TotalMilliseconds;
        RemoveExpiredSeries(now);
        foreach (var (key, calls) in Calls)
        {
            calls.RemoveWhere(c => c.LastMs < oldest);
            if (calls.Calls.Count == 0 && Calls.Remove(key))
                calls.Account.Take(-key.Bytes);
        }

        Gaps.RemoveBefore(Math.Min(oldest, now - EdgeSeries.RetentionMs));
        Breakdowns.RemoveExpired(now);
        _seriesPool.RemoveEmpty();
        _callPool.RemoveEmpty();
    }

    /// <summary>A consistent copy, as the messages of <see cref="TrafficCopyPage"/>. It shares the series' bytes.</summary>
    public List<IMessage> Export()
    {
        List<IMessage> items = [.. Ledger.Proxies.Select(p => p.Clone()), .. Gaps.All.Select(g => g.Clone())];
        foreach (var (key, series) in _series)
        {
            var edge = key.ToStored(series.Account.Service);
            (edge.Records, edge.BaseMs) = (UnsafeByteOperations.UnsafeWrap(series.Records), series.BaseMs);
            items.Add(edge);
        }

        foreach (var (key, calls) in Calls)
        {
            var edge = key.ToStored(calls.Account.Service);
            edge.Calls.Add(calls.Calls.Select(c => c.Clone()));
            items.Add(edge);
        }

        items.AddRange(Breakdowns.Export());
        return items;
    }

    /// <param name="item">One that <see cref="Export"/> gave.</param>
    public static void AddTo(TrafficCopyPage page, IMessage item)
    {
        if (item is StoredEdge edge)
            page.Edges.Add(edge);
        else if (item is TrackedProxy proxy)
            page.Proxies.Add(proxy);
        else if (item is StoredBreakdown row)
            page.Breakdowns.Add(row);
        else if (item is StoredGap { Kind: GapKind.NoBreakdown } gap)
            page.BreakdownGaps.Add(gap);
        else
            page.Gaps.Add((StoredGap)item);
    }

    /// <summary>A copy in which everything happened this much later, for a clock that has jumped.</summary>
    public TrafficState Shifted(long offset, long now)
    {
        var page = new TrafficCopyPage { SinceMs = Since, NowMs = now - offset, IncludesBreakdowns = true };
        Export().ForEach(item => AddTo(page, item));
        var copy = new TrafficState(_settings, Since + offset);
        copy.Import(page, offset);
        return copy;
    }

    /// <param name="page">From another server.</param>
    /// <param name="offset">This server's clock minus that server's.</param>
    public void Import(TrafficCopyPage page, long offset)
    {
        long Local(long time) => time == 0 ? 0 : time + offset;
        Breakdowns.Import(page, Local);
        foreach (var gap in page.Gaps)
            Gaps.Add(gap.Kind, gap.Subject, Local(gap.FromMs), Local(gap.ToMs));
        foreach (var p in page.Proxies)
        {
            (p.FirstSeenMs, p.LastReportMs, p.DeregisteredMs) = (Local(p.FirstSeenMs), Local(p.LastReportMs), Local(p.DeregisteredMs));
            (p.AwaitedSinceMs, p.UnreportedSinceMs) = (Local(p.AwaitedSinceMs), Local(p.UnreportedSinceMs));
            foreach (var run in p.Runs)
                (run.StartMs, run.EndMs) = (Local(run.StartMs), Local(run.EndMs));
            foreach (var missing in p.Runs.SelectMany(r => r.Missing))
                (missing.FromMs, missing.ToMs) = (Local(missing.FromMs), Local(missing.ToMs));
            Ledger.Put(p);
        }

        foreach (var edge in page.Edges)
        {
            foreach (var call in edge.Calls)
                (call.FirstMs, call.LastMs, call.UndeliveredMs) = (Local(call.FirstMs), Local(call.LastMs), Local(call.UndeliveredMs));
            if (!TryImport(edge, Local(edge.BaseMs)))
                Gaps.Add(GapKind.Overflow, edge.Owner, Since, Local(page.NowMs));
        }
    }

    private bool TryAddSeries(EdgeKey key, EdgeSeries series)
    {
        if (!_series.TryAdd(key, series))
            return false;
        _seriesByEnd.Add(key.Source, key);
        _seriesByEnd.Add(key.Destination, key);
        return true;
    }

    private void RemoveExpiredSeries(long now)
    {
        var ends = new HashSet<string>();
        foreach (var (key, series) in _series)
        {
            if (now - series.End <= EdgeSeries.RetentionMs)
                continue;
            _series.Remove(key);
            series.Account.Take(-key.Bytes - series.Capacity);
            ends.UnionWith([key.Source, key.Destination]);
        }

        foreach (var end in ends)
            _seriesByEnd.RemoveAll(end, key => !_series.ContainsKey(key));
    }

    private bool TryImport(StoredEdge edge, long baseMs)
    {
        var key = EdgeKey.Of(edge);
        if (edge.Calls.Count == 0)
        {
            var account = _seriesPool.Of(edge.Owner);
            return account.TryTake(key.Bytes + edge.Records.Length)
                && TryAddSeries(key, new EdgeSeries(account, baseMs, edge.Records.ToByteArray(), edge.Records.Length));
        }

        if (CallsOf(key, edge.Owner) is not { } calls)
            return false;

        // Prefixes last, or they would absorb the frequent paths that were kept beside them.
        foreach (var call in edge.Calls.OrderBy(c => c.Prefix).ThenByDescending(c => c.Path.Length))
            calls.Add(call);
        return true;
    }

    private CallSet? CallsOf(EdgeKey key, string owner) => Calls.TryGetValue(key, out var calls) ? calls
        : _callPool.Of(owner) is var account && account.TryTake(key.Bytes) ? Calls[key] = new CallSet(account)
        : null;

    private bool AddCalls(EdgeKey key, EdgeReport edge, string owner, long start, long end)
    {
        var isFromLibrary = key.CountedBy != CountedBy.Proxy;
        if (isFromLibrary || key.Subset.Length > 0)
            key = key with { Subset = "", CountedBy = CountedBy.Proxy };
        if (CallsOf(key, owner) is not { } calls)
            return false;
        var neverSent = edge.Inbound ? 0 : edge.Flags.GetValueOrDefault("UH") + edge.Flags.GetValueOrDefault("NR");
        var (allowed, denied) = ((long)(edge.Requests + edge.Connections - edge.Denied) - (long)neverSent, (long)edge.Denied);
        var open = (long)edge.Open;

        // A library counts denials among its errors, so only its other calls are known to be allowed.
        if (isFromLibrary)
            allowed -= (long)edge.Errors;
        foreach (var call in edge.Calls)
        {
            calls.Add(Call(call.Method, call.Path, call.Prefix, (long)call.Allowed, (long)call.Denied), call.Open > 0);
            (allowed, denied, open) = (allowed - (long)call.Allowed, denied - (long)call.Denied, open - (long)call.Open);
        }

        // The rest has no known path: connections, what the source saw, and calls beyond a limit.
        if (allowed > 0 || denied > 0 || open > 0 || neverSent > 0)
        {
            var rest = Call("", "", edge.Protocol != Protocol.Tcp, Math.Max(allowed, 0), Math.Max(denied, 0));
            rest.UndeliveredMs =
                edge is { Inbound: false, Flags.Count: > 0 } && TrafficSnapshot.NeverArrived.Any(edge.Flags.ContainsKey) ? end : 0;
            calls.Add(rest, open > 0);
        }

        return true;

        StoredCall Call(string method, string path, bool prefix, long allowed, long denied) =>
            new() { Method = method, Path = path, Prefix = prefix, Allowed = allowed, Denied = denied, FirstMs = start, LastMs = end };
    }
}
