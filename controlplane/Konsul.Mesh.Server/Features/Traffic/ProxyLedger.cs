using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// Which intervals have arrived from which proxy, and which proxies the catalog expects. It recognizes resent intervals and finds the gaps.
/// A gap that late reports could still close is derived on demand; only final ones go into <paramref name="gaps"/>.
/// </summary>
internal sealed class ProxyLedger(TrafficSettings settings, GapSet gaps)
{
    private const int MaxRuns = 4;
    private const int MaxMissing = 8;

    /// <summary>A proxy deregisters before it drains and sends its last report.</summary>
    private const long KeepDeregisteredMs = 600_000;

    /// <summary>Consecutive intervals are joined if transit times have moved them apart by less than this.</summary>
    private const long JitterMs = 1000;

    private readonly Dictionary<(string Node, string Id), TrackedProxy> _proxies = [];
    private readonly MultiMap<TrackedProxy> _byService = new(StringComparer.Ordinal);
    private readonly MultiMap<TrackedProxy> _byNode = new(StringComparer.OrdinalIgnoreCase);
    private readonly ProxylessServers _proxylessServers = new();

    /// <summary>Proxies that have not been compared with the catalog, or not since their node changed.</summary>
    private readonly HashSet<(string Node, string Id)> _unverified = [];
    private CatalogView? _catalog;

    public IEnumerable<TrackedProxy> Proxies => _proxies.Values;

    public IEnumerable<TrackedProxy> ProxiesOn(string node) => _byNode[node];

    /// <param name="services">Null for all.</param>
    public IEnumerable<TrackedProxy> ProxiesOf(IEnumerable<string>? services) =>
        services?.SelectMany(service => _byService[service]) ?? Proxies;

    /// <summary>Replaces any proxy with the same node and ID.</summary>
    public void Put(TrackedProxy proxy)
    {
        if (_proxies.TryGetValue((proxy.Node, proxy.Id), out var replaced))
            RemoveFromIndexes(replaced);
        _proxies[(proxy.Node, proxy.Id)] = proxy;
        _byService.Add(proxy.Service, proxy);
        _byNode.Add(proxy.Node, proxy);
        _unverified.Add((proxy.Node, proxy.Id));
    }

    public bool IsReporting(TrackedProxy proxy, long now) =>
        proxy.Runs.Any(r => IsLive(r, now)) || (proxy.AwaitedSinceMs > 0 && now - proxy.AwaitedSinceMs <= SilenceMs(proxy));

    /// <returns>The period of the entry's interval; null if it has none, or if that was counted before.</returns>
    public (long Start, long End)? Accept(TrafficEntry entry)
    {
        var proxy = Track(entry.Node, entry.ProxyId, entry.Service, entry.ReceivedMs);
        var awaited = proxy.AwaitedSinceMs;
        if (entry.ReceivedMs >= proxy.LastReportMs)
        {
            proxy.LastReportMs = entry.ReceivedMs;
            proxy.AwaitedSinceMs = entry.Interval is not null ? 0 : awaited > 0 ? awaited : entry.ReceivedMs;
            if (entry.Status is { } status)
            {
                // A new object in every report would keep all entries in the garbage collector's card table.
                proxy.Status?.SentAtMs = status.SentAtMs;
                proxy.SkewMs = entry.SkewMs;
                if (!status.Equals(proxy.Status))
                    proxy.Status = status;
            }
        }

        if (entry.Interval is not { Sequence: > 0 } interval)
            return null;
        var end = entry.ReceivedMs - interval.AgeMs;
        var start = end - interval.DurationMs;
        if (interval.Sequence == 1 && awaited > 0 && start > awaited + JitterMs)
            gaps.Add(GapKind.MissingReports, proxy.Service, awaited, start);
        var run = RunOf(proxy, interval, start);
        if (interval.Sequence > run.Highest)
        {
            if (interval.Sequence > run.Highest + 1)
                run.Missing.Add(Missing(run.Highest + 1, interval.Sequence - 1, run.EndMs, start));
            else if (Math.Abs(start - run.EndMs) < JitterMs && run.EndMs < end)
                start = run.EndMs;
            (run.Highest, run.EndMs, run.Ended) = (interval.Sequence, Math.Max(run.EndMs, end), interval.Last);
            run.NextDurationMs = interval.NextDurationMs;
        }
        else if (!Fill(run, interval.Sequence, start, end))
        {
            return null;
        }

        run.StartMs = Math.Min(run.StartMs, start);
        if (run.Missing.Count > MaxMissing)
        {
            gaps.Add(GapKind.MissingReports, proxy.Service, run.Missing[0].FromMs, run.Missing[0].ToMs);
            run.Missing.RemoveAt(0);
        }

        return (start, end);
    }

    /// <summary>For each service with a running proxy, the period for which all of those have reported.</summary>
    /// <param name="services">Null for all.</param>
    public Dictionary<string, (long From, long To)> Coverage(IReadOnlySet<string>? services, long now)
    {
        var coverage = new Dictionary<string, (long From, long To)>();
        foreach (var proxy in ProxiesOf(services))
        {
            foreach (var run in proxy.Runs)
            {
                var (from, to) = coverage.GetValueOrDefault(proxy.Service, (now, now));
                coverage[proxy.Service] = (Math.Min(from, run.StartMs), IsLive(run, now) ? Math.Min(to, run.EndMs) : to);
            }
        }

        return coverage;
    }

    /// <summary>From the first report of any proxy until the time up to which every running one has reported.</summary>
    public (long From, long To) ReportedPeriod(long now)
    {
        var (from, to) = (now, now);
        foreach (var proxy in _proxies.Values)
        {
            for (var i = 0; i < proxy.Runs.Count; i++)
            {
                var run = proxy.Runs[i];
                from = Math.Min(from, run.StartMs);
                if (run.EndMs < to && IsLive(run, now))
                    to = run.EndMs;
            }
        }

        return (from, to);
    }

    /// <summary>Records the gaps that have become final.</summary>
    /// <param name="services">Those whose proxies to look at; null for all.</param>
    public void Maintain(CatalogView catalog, IReadOnlySet<string>? services, long now)
    {
        Follow(catalog, now);
        _proxylessServers.AddGaps(gaps, now);
        foreach (var proxy in ProxiesOf(services).ToList())
        {
            if (proxy.DeregisteredMs > 0 && now - Math.Max(proxy.DeregisteredMs, proxy.LastReportMs) > KeepDeregisteredMs)
            {
                FindMissing(proxy, now, gaps.Add);
                _proxies.Remove((proxy.Node, proxy.Id));
                RemoveFromIndexes(proxy);
            }
            else if (proxy.DeregisteredMs == 0 && (proxy.UnreportedSinceMs > 0 || proxy.Runs is not [{ Ended: false }]))
            {
                SilentSince(proxy, catalog, now);
            }
        }
    }

    /// <summary>Compares the reports with the catalog.</summary>
    /// <param name="services">Those whose proxies to look at; null for all.</param>
    /// <param name="open">Receives each gap that is not final.</param>
    /// <returns>For each service, how many proxies are registered and how many of them do not report.</returns>
    public Dictionary<string, (int Registered, int Silent)> Audit(
        CatalogView catalog, IReadOnlySet<string>? services, long now, Action<string, string, long, long> open)
    {
        Maintain(catalog, services, now);
        var counts = new Dictionary<string, (int Registered, int Silent)>();
        foreach (var proxy in ProxiesOf(services))
        {
            FindMissing(proxy, now, open);
            if (proxy.DeregisteredMs > 0)
                continue;
            var silentSince = SilentSince(proxy, catalog, now);
            if (silentSince is { } since)
                open(GapKind.NotReporting, proxy.Service, since, now);
            var (registered, silent) = counts.GetValueOrDefault(proxy.Service);
            counts[proxy.Service] = (registered + 1, silent + (silentSince is null ? 0 : 1));
        }

        return counts;
    }

    private static MissingIntervals Missing(ulong first, ulong last, long from, long to) =>
        new() { First = first, Last = last, FromMs = from, ToMs = Math.Max(from, to) };

    private static bool Fill(TrackedRun run, ulong sequence, long start, long end)
    {
        if (run.Missing.FirstOrDefault(m => m.First <= sequence && sequence <= m.Last) is not { } missing)
            return false;
        run.Missing.Remove(missing);
        if (missing.First < sequence)
            run.Missing.Add(Missing(missing.First, sequence - 1, missing.FromMs, start));
        if (sequence < missing.Last)
            run.Missing.Add(Missing(sequence + 1, missing.Last, end, missing.ToMs));
        return true;
    }

    /// <summary>A mesh gateway sees only TLS, and both ends report what passes through it. An agent reports for its app.</summary>
    private static string? ServiceOf(CatalogView catalog, ServiceInstance instance) => instance switch
    {
        _ when ServiceAliases.IsAliasRecord(catalog, instance) => null,
        { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy } => proxy.DestinationServiceName,
        _ when instance.IsProxyless() => null,
        { Kind: ServiceKind.IngressGateway or ServiceKind.TerminatingGateway } or { ConnectNative: true } => instance.Name,
        _ => null,
    };

    private bool IsLive(TrackedRun run, long now) => !run.Ended && now - run.EndMs <= SilenceMs(run);

    /// <summary>The time until the next report, as the process has promised it, but within what a server may ask for.</summary>
    private TimeSpan PeriodOf(TrackedRun? run) => TimeSpan.FromMilliseconds(
        Math.Clamp(run?.NextDurationMs ?? 0, settings.ReportInterval.TotalMilliseconds, settings.LongestReportPeriod.TotalMilliseconds));

    private long SilenceMs(TrackedRun? run) => (long)TrafficSettings.SilenceAfter(PeriodOf(run)).TotalMilliseconds;

    /// <summary>A new process reports after one interval, so only the newest, if it still runs, can have a longer period.</summary>
    private long SilenceMs(TrackedProxy proxy) => SilenceMs(proxy.Runs is [.., { Ended: false } newest] ? newest : null);

    private TrackedProxy Track(string node, string id, string service, long now)
    {
        if (_proxies.TryGetValue((node, id), out var proxy))
        {
            if (proxy.Service == service)
                return proxy;
            proxy.DeregisteredMs = now;
            FindMissing(proxy, now, gaps.Add);
        }

        proxy = new TrackedProxy { Node = node, Id = id, Service = service, FirstSeenMs = now };
        Put(proxy);
        return proxy;
    }

    private void RemoveFromIndexes(TrackedProxy proxy)
    {
        _byService.RemoveAll(proxy.Service, other => ReferenceEquals(other, proxy));
        _byNode.RemoveAll(proxy.Node, other => ReferenceEquals(other, proxy));
    }

    private TrackedRun RunOf(TrackedProxy proxy, TrafficInterval interval, long start)
    {
        if (proxy.Runs.FirstOrDefault(r => r.Id == interval.Run) is { } known)
            return known;
        var earlier = (long)Math.Min(interval.Sequence - 1, 1_000_000) * interval.DurationMs;
        var run = new TrackedRun { Id = interval.Run, StartMs = start, EndMs = start - earlier };
        proxy.Runs.Add(run);
        if (proxy.Runs.Count > MaxRuns)
        {
            FindMissing(proxy, proxy.Runs[0], long.MaxValue, gaps.Add);
            proxy.Runs.RemoveAt(0);
        }

        return run;
    }

    private void Follow(CatalogView catalog, long now)
    {
        var changed = catalog.NodesChangedSince(_catalog).SelectMany(n => catalog.InstancesOn(n).Concat(_catalog?.InstancesOn(n) ?? []));
        _unverified.UnionWith(changed.Select(instance => (instance.Node, instance.Id)));
        foreach (var (node, id) in _unverified.ToList())
        {
            var instance = catalog.Instance(node, id);
            _proxylessServers.Update((node, id), instance, now);
            if (instance is not null && ServiceOf(catalog, instance) is { } service)
                Track(node, id, service, now).DeregisteredMs = 0;
            else if (_proxies.GetValueOrDefault((node, id)) is { DeregisteredMs: 0 } proxy)
                (proxy.DeregisteredMs, proxy.UnreportedSinceMs) = (now, 0);
        }

        _unverified.Clear();
        _catalog = catalog;
    }

    private void FindMissing(TrackedProxy proxy, long now, Action<string, string, long, long> add)
    {
        foreach (var run in proxy.Runs)
            FindMissing(proxy, run, now, add);
        if (proxy is { AwaitedSinceMs: > 0, DeregisteredMs: > 0 } && now - proxy.AwaitedSinceMs > SilenceMs(proxy))
            add(GapKind.MissingReports, proxy.Service, proxy.AwaitedSinceMs, Math.Max(proxy.AwaitedSinceMs, proxy.DeregisteredMs));
    }

    /// <summary>A process that fell silent may have served traffic until it was replaced or deregistered.</summary>
    private void FindMissing(TrackedProxy proxy, TrackedRun run, long now, Action<string, string, long, long> add)
    {
        foreach (var missing in run.Missing)
            add(GapKind.MissingReports, proxy.Service, missing.FromMs, missing.ToMs);
        if (run.Ended || IsLive(run, now))
            return;
        var replaced = proxy.Runs.Where(r => r.StartMs > run.StartMs).Min(r => (long?)r.StartMs) ?? proxy.DeregisteredMs;
        var nextReport = run.EndMs + (long)PeriodOf(run).TotalMilliseconds;
        if (replaced > 0)
            add(GapKind.MissingReports, proxy.Service, run.EndMs, Math.Max(replaced, nextReport));
    }

    /// <summary>Null if a registered proxy reports, or has exited with a last report and nothing has taken its place.</summary>
    private long? SilentSince(TrackedProxy proxy, CatalogView catalog, long now)
    {
        var unreported = proxy.UnreportedSinceMs;
        proxy.UnreportedSinceMs = 0;
        if (IsReporting(proxy, now))
            return null;
        var last = proxy.Runs.MaxBy(r => r.EndMs);
        if (last is { Ended: false })
            return last.EndMs;

        // The period stays a gap only if the proxy was healthy: a pod that takes a minute to start has served nothing.
        var healthy = catalog.StatusOf(proxy.Node, proxy.Id) != CheckStatus.Critical;
        if (healthy)
            proxy.UnreportedSinceMs = unreported > 0 ? unreported : now;
        var overdue = healthy && now - proxy.UnreportedSinceMs > SilenceMs(proxy);
        if (overdue)
            gaps.Add(GapKind.NotReporting, proxy.Service, proxy.UnreportedSinceMs, now);
        return last is null ? proxy.FirstSeenMs : overdue || proxy.AwaitedSinceMs > 0 ? last.EndMs : null;
    }
}
