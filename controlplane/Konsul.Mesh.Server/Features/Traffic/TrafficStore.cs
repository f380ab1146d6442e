using Google.Protobuf;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The traffic of the whole datacenter, in memory and outside the replicated log. Results are not filtered. Thread-safe.</summary>
internal sealed class TrafficStore(TrafficSettings settings, string datacenter, Func<StateView> view, TimeProvider time) : IProxyReports
{
    private readonly Lock _lock = new();
    private readonly TrafficOutbox _outbox = new(settings.MemoryBytes / 16);
    private readonly Dictionary<string, long> _unreachable = [];
    private readonly SteadyClock _clock = new(time);
    private TrafficState _state = new(settings, time.GetUtcNow().ToUnixTimeMilliseconds());
    private long _sweptAt;

    public TrafficSettings Settings => settings;

    public ReportPace Pace { get; init; } = new(settings, static () => false, time);

    /// <summary>When the wall clock jumps, this follows at the next <see cref="Maintain"/>, together with every stored time.</summary>
    public long Now => _clock.NowMs;

    public long Since => Locked(() => _state.Since);

    /// <summary>The part of <see cref="TrafficSettings.MemoryBytes"/> that statistics and calls use.</summary>
    public long UsedBytes => Locked(() => _state.UsedBytes);

    public long BreakdownBytes => Locked(() => _state.Breakdowns.UsedBytes);

    /// <summary>Every proxy that has reported, until a few minutes after its deregistration.</summary>
    public IReadOnlyList<ReportingProxy> Proxies => Locked(() => Reporting(_state.Ledger.Proxies));

    public IReadOnlyList<ReportingProxy> ProxiesOn(string node) => Locked(() => Reporting(_state.Ledger.ProxiesOn(node)));

    public IReadOnlyList<ReportingProxy> ProxiesOf(string service) => Locked(() => Reporting(_state.Ledger.ProxiesOf([service])));

    public IReadOnlyList<ReportingProxy> ProxiesThatAvoid() =>
        Locked(() => Reporting(_state.Ledger.Proxies.Where(proxy => proxy.Status is { Avoided.Count: > 0 })));

    public TimeSpan? TimeWithoutFirstReport(string node, string id) =>
        Locked<TimeSpan?>(() => _state.Ledger.ProxiesOn(node).FirstOrDefault(proxy => proxy.Id == id) switch
        {
            null => TimeSpan.Zero,
            { LastReportMs: 0 } tracked => TimeSpan.FromMilliseconds(Now - tracked.FirstSeenMs),
            _ => null,
        });

    /// <summary>Validates and stores a report of an authorized proxy. It may change <paramref name="report"/>.</summary>
    /// <returns>The number of the newest entry that other servers can pull after it.</returns>
    public ulong Record(string node, string proxyId, string service, ProxyReport report, Func<string, bool>? standsFor = null)
    {
        var (now, status) = (Now, report.Status is null ? null : ReportValidator.Limit(report.Status));
        var hasPeers = view().Cluster.Servers.Skip(1).Any();
        foreach (var interval in report.Intervals)
            ReportValidator.Limit(interval, service, standsFor);
        if (IsHeld(node, proxyId, service))
        {
            foreach (var received in report.Intervals.SelectMany(interval => interval.Edges).Where(edge => edge.Inbound))
                received.Subset = GuardedVersions.HeldSubset("");
        }
        lock (_lock)
        {
            foreach (var interval in report.Intervals.DefaultIfEmpty().Where(i => i is not null || status is not null))
            {
                var entry = new TrafficEntry { Node = node, ProxyId = proxyId, Service = service, ReceivedMs = now, Interval = interval };
                (entry.Status, entry.SkewMs) = (status, status is { SentAtMs: > 0 } ? status.SentAtMs - now : 0);
                _state.Apply(entry, now);

                // Even a duplicate: the server that first received it may have failed before every peer had it.
                if (hasPeers)
                    _outbox.Add(entry);
            }

            return _outbox.Last;
        }
    }

    /// <summary>The statistics of a window, which is limited to an hour.</summary>
    /// <param name="about">
    /// Limits it to the calls from and to these services under any of their names, and to the gaps at both ends of those calls. Its cost
    /// then does not depend on the rest of the mesh. Null for everything.
    /// </param>
    public TrafficSnapshot Snapshot(TimeSpan window, IEnumerable<string>? about = null)
    {
        var aliases = new ServiceAliases(view());
        var names = about is null ? null : aliases.AllNamesOf(about);

        // Where reports sum several intervals, a short window could fall between two of them.
        var period = Pace.UsualPeriod;
        if (period > settings.ReportInterval && window < period * 1.5)
            window = period * 1.5;
        lock (_lock)
        {
            var (now, length) = (Now, Math.Min((long)window.TotalMilliseconds, EdgeSeries.RetentionMs));

            // Rates and steps may begin a little before the window.
            var oldest = now - length - EdgeSeries.StepMs(length) - (long)TrafficSettings.SilenceAfter(period).TotalMilliseconds;
            List<TrafficSnapshot.Series> series =
            [
                .. _state.SeriesOf(names).Where(s => s.Value.End > oldest)
                    .Select(s => new TrafficSnapshot.Series(s.Key, s.Value.Account.Service, s.Value.Records, s.Value.BaseMs)),
            ];
            var audited = names is null ? null : WithNeighbors(names, series, aliases);
            var described = Describe(window, TimeSpan.FromMilliseconds(EdgeSeries.RetentionMs), audited, now);
            var isOnEdge = series.ToLookup(s => s.Key.Destination.Length > 0);
            return new(described, length, datacenter, [.. isOnEdge[true]], _state.Ledger.Coverage(audited, now), aliases)
            {
                Unrouted = [.. isOnEdge[false]],
            };
        }
    }

    /// <inheritdoc cref="ProxyLedger.ReportedPeriod"/>
    public (long From, long To) ReportedPeriod => Locked(() => _state.Ledger.ReportedPeriod(Now));

    public (TrafficWindow Window, IReadOnlyList<TrafficEdge> Edges) Edges(TimeSpan window)
    {
        var snapshot = Snapshot(window);
        return (snapshot.Window, snapshot.Edges());
    }

    /// <summary>The rows of some destinations that have records after a time, and the gaps of all breakdowns.</summary>
    public (List<BreakdownState.Row> Rows, List<StoredGap> Gaps) Breakdown(Dimension by, HashSet<string> destinations, DateTimeOffset after)
    {
        lock (_lock)
        {
            var breakdowns = _state.Breakdowns;
            return (breakdowns.Rows(by, destinations, after.ToUnixTimeMilliseconds()), [.. breakdowns.Gaps.All.Select(g => g.Clone())]);
        }
    }

    /// <summary>The calls last seen in a window, by default the whole retention, in no particular order.</summary>
    public (TrafficWindow Window, IReadOnlyList<ObservedCall> Calls) Calls(TimeSpan? window)
    {
        lock (_lock)
        {
            var (now, asked) = (Now, window ?? settings.Retention);
            var from = now - (long)Math.Min(asked.TotalMilliseconds, settings.Retention.TotalMilliseconds);
            var received = _state.Calls.Where(e => e.Key.Inbound && e.Value.Calls.Any(c => c.LastMs > from))
                .Select(e => e.Key.Pair).ToHashSet();
            var calls = new List<ObservedCall>();
            foreach (var (key, set) in _state.Calls.Where(e => e.Key.Inbound || !received.Contains(e.Key.Pair)))
            {
                _ = ProtocolMapping.TryToModel(key.Protocol, out var protocol);
                calls.AddRange(set.Calls.Where(c => c.LastMs > from).Select(c => new ObservedCall(
                    key.Source, key.Destination, protocol, c.Method, c.Path, c.Prefix, CallSet.AllowedOf(c), c.Denied,
                    At(c.FirstMs), At(c.LastMs), key.Inbound)
                {
                    SourceDatacenter = key.Pair.SourceDatacenter,
                    DestinationDatacenter = key.Pair.Datacenter,
                }));
            }

            return (Describe(asked, settings.Retention, services: null, now), calls);
        }
    }

    /// <summary>The edges with requests that their source could not deliver after a time, whose paths no proxy reports.</summary>
    public HashSet<(string Source, string Destination)> Undelivered(DateTimeOffset after) => Locked(() => _state.Calls
        .Where(e => e.Key.Protocol != Protocol.Tcp && e.Value.Calls.Any(c => c.UndeliveredMs > after.ToUnixTimeMilliseconds()))
        .Select(e => (e.Key.Source, e.Key.Destination)).ToHashSet());

    /// <summary>Call every few seconds, so that a proxy that comes and goes without reporting leaves a gap.</summary>
    public void Maintain()
    {
        Pace.RemoveExpired();
        lock (_lock)
        {
            if (_clock.Synchronize() is not 0 and var jump)
                _state = _state.Shifted(jump, Now);
            var now = Now;
            _state.Ledger.Maintain(view().Catalog, services: null, now);
            _outbox.RemoveExpired(now);
            if (Math.Abs(now - _sweptAt) < 60_000)
                return;
            _sweptAt = now;
            _state.RemoveExpired(now);
        }
    }

    public TrafficPullResponse ReadOutbox(ulong cursor) => Locked(() => _outbox.Read(cursor));

    /// <summary>Stores what another server has received; <paramref name="offset"/> is this server's clock minus that one's.</summary>
    public void Apply(ByteString encoded, long offset)
    {
        var entry = TrafficEntry.Parser.ParseFrom(encoded);
        entry.ReceivedMs += offset;
        lock (_lock)
            _state.Apply(entry, Now);
    }

    public (long Since, List<IMessage> Items) Export() => Locked(() => (_state.Since, _state.Export()));

    /// <summary>Continues with another server's copy, plus what this one has recently received itself.</summary>
    public void Replace(TrafficState copy)
    {
        lock (_lock)
        {
            _state = copy;
            foreach (var entry in _outbox.Entries)
                copy.Apply(TrafficEntry.Parser.ParseFrom(entry), Now);
        }
    }

    /// <summary>Notes since when a server has not responded; null once it does, or is no longer a member.</summary>
    public void SetUnreachable(string server, long? since)
    {
        lock (_lock)
        {
            if (since is { } start)
                _unreachable[server] = start;
            else
                _unreachable.Remove(server);
        }
    }

    /// <summary>Notes that a server has discarded reports before this one could pull them.</summary>
    public void AddLoss(string server, long since)
    {
        lock (_lock)
            _state.Gaps.Add(GapKind.ServerUnreachable, server, since, Now);
    }

    private static DateTimeOffset At(long unixMs) => DateTimeOffset.FromUnixTimeMilliseconds(unixMs);

    /// <summary>Adds the services whose reports make up some series, or are missing from them.</summary>
    private static HashSet<string> WithNeighbors(HashSet<string> services, List<TrafficSnapshot.Series> series, ServiceAliases aliases)
    {
        HashSet<string> ends = [.. services, .. series.SelectMany(s => new[] { s.Key.Source, s.Key.Destination, s.Owner })];
        return [.. ends, .. ends.SelectMany(aliases.IdentitiesOf)];
    }

    private static string Explain(StoredGap gap, (int Registered, int Silent) proxies)
    {
        const string Causes = "(not running, disconnected, or reporting is off)";
        var service = gap.Subject.Length > 0 ? gap.Subject : "other services";
        return gap.Kind switch
        {
            GapKind.NotReporting => proxies switch
            {
                (_, 0) => $"A proxy of {service} did not report traffic for a time",
                (1, _) => $"The proxy of {service} does not report traffic {Causes}",
                var (all, silent) => $"{silent} of {all} proxies of {service} {(silent == 1 ? "does" : "do")} not report traffic {Causes}",
            },
            GapKind.Proxyless => $"{service} is proxyless and does not report the calls that it receives; only its callers count them",
            GapKind.MissingReports => $"Reports of {service} are missing: a proxy was disconnected, or stopped without a last report",
            GapKind.ServerUnreachable => $"Reports sent to server {service} may be missing: it was unreachable",
            _ => $"Some traffic of {service} was not recorded: too many or invalid edges, or --traffic-memory-mib is too low",
        };
    }

    /// <summary>What a held instance receives is kept apart, so that a trial can compare it with what the others receive.</summary>
    private bool IsHeld(string node, string proxyId, string service)
    {
        var state = view();
        return state.Catalog.Instance(node, proxyId) is { } proxy && proxy.IsGuarded()
            && state.Rollouts.VerdictOn(service, proxy.Version()!) != VersionVerdict.Released;
    }

    private List<ReportingProxy> Reporting(IEnumerable<TrackedProxy> proxies) =>
    [
        .. proxies.Where(p => p.LastReportMs > 0).Select(p => new ReportingProxy(
            p.Id, p.Node, p.Service, p.Status ?? new ProxyStatus(), TimeSpan.FromMilliseconds(p.SkewMs), At(p.LastReportMs),
            _state.Ledger.IsReporting(p, Now))),
    ];

    /// <param name="services">Those whose gaps to list, besides the gaps that concern all. Null for every service.</param>
    private TrafficWindow Describe(TimeSpan asked, TimeSpan retention, HashSet<string>? services, long now)
    {
        var askedFrom = Math.Max(0, now - (long)asked.TotalMilliseconds);
        var since = Math.Min(_state.Since, now);
        var from = Math.Max(askedFrom, Math.Max(since, now - (long)retention.TotalMilliseconds));
        var found = new GapSet();
        void Add(string kind, string subject, long start, long end)
        {
            var isWanted = services is null || services.Contains(subject) || TrafficWindow.ConcernsAll(kind, subject);
            if (isWanted && (end > from || end == now))
                found.Add(kind, subject, Math.Clamp(start, from, now), Math.Min(end, now));
        }

        var proxies = _state.Ledger.Audit(view().Catalog, services, now, Add);
        foreach (var gap in _state.Gaps.All)
            Add(gap.Kind, gap.Subject, gap.FromMs, gap.ToMs);
        foreach (var (server, start) in _unreachable)
            Add(GapKind.ServerUnreachable, server, start, now);
        List<TrafficGap> gaps =
        [
            .. found.All.OrderBy(g => g.Kind, StringComparer.Ordinal).ThenBy(g => g.Subject, StringComparer.Ordinal).Select(g =>
                new TrafficGap(g.Kind, g.Subject, At(g.FromMs), At(g.ToMs), Explain(g, proxies.GetValueOrDefault(g.Subject)))),
        ];
        if (from > askedFrom)
        {
            var held = DurationText.Format(TimeSpan.FromSeconds((now - from) / 1000));
            var message = from == since ? $"The servers began to collect traffic {held} ago" : $"Only the last {held} of traffic is kept";
            gaps.Insert(0, new TrafficGap(GapKind.BeforeStart, "", At(askedFrom), At(from), message));
        }

        return new TrafficWindow(At(from), At(now), gaps);
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
            return read();
    }
}
