using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

public sealed class BreakdownStoreTests
{
    private const long Cap = 4 << 20;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly ManualTimeProvider _time = new();
    private readonly TrafficStore _store;

    public BreakdownStoreTests()
    {
        var view = new StateStore().View;
        _store = new TrafficStore(new TrafficSettings { MemoryBytes = Cap }, "dc1", () => view, _time);
        _time.Advance(Interval);
    }

    [Fact]
    public void Breakdown_ANewNameInEveryReport_HasAWildcardBesideTheFailingName()
    {
        for (var sequence = 1UL; sequence <= 500; sequence++)
            _store.Report("api", sequence, Received("web", "api", 1).With(Route($"GET /users/name-{sequence}/cart", 1)));
        _store.Report("api", 501, Received("web", "api", 2).With(Route("GET /users/search", 1, 1), Route("GET /items", 1)));

        Assert.Equal(["GET /users/search 1", "GET /users/*/cart 500", "GET /items 1"], Routes("api", Hour));
    }

    [Fact]
    public void Record_TenantWithMoreRowsThanFit_LeavesRoomForFailuresOtherTenantsAndEdges()
    {
        foreach (var service in Enumerable.Range(0, 100).Select(i => $"shop/s{i}"))
            _store.Report(service, 1, Received("web", service, 40).With(Enumerable.Range(0, 40).Select(i => Route($"GET /r{i}", 1))));
        Assert.InRange(_store.BreakdownBytes, 1, Cap / 4 / 3);

        _store.Report("shop/s99", 2, Received("web", "shop/s99", 1).With(Route("POST /orders", 1, 1)));
        _store.Report("api", 1, Received("web", "api", 7).With(Route("GET /", 7)));

        Assert.Equal(["POST /orders 1", "GET / 7"], Routes("shop/s99", Hour).Concat(Routes("api", Hour)));
        Assert.Contains(_store.Breakdown(Dimension.Route, [], default).Gaps, gap => gap.Subject == "shop/s99");
        Assert.Equal(4008, TrafficStats.Sum(_store.Edges(Hour).Edges).Requests);
        Assert.Equal(GapKind.BeforeStart, Assert.Single(_store.Edges(Hour).Window.Gaps).Kind);
        _time.Advance(2 * Hour);
        _store.Maintain();
        Assert.Equal(0, _store.BreakdownBytes);
    }

    [Fact]
    public void Record_NoMemoryToGrow_KeepsTheNewestRecords()
    {
        for (var sequence = 1UL; sequence <= 100; sequence++)
        {
            _time.Advance(Interval);
            _store.Report("api", sequence, Enumerable.Range(0, 8).Select(caller =>
                Received($"web-{caller}", "api", 40).With(Enumerable.Range(0, 40).Select(i => Route($"GET /r{i}", 1)))));
        }

        Assert.Equal(40, Routes("api", 6 * Interval).Count(route => route.EndsWith(" 48", StringComparison.Ordinal)));
        Assert.All(_store.Breakdown(Dimension.Route, ["api"], default).Rows, row => Assert.True(row.DiscardedUntil > 0));
    }

    [Theory]
    [InlineData(Dimension.Route, "GET /\u001b")]
    [InlineData(Dimension.Instance, "node/api")]
    [InlineData((Dimension)9, "GET /")]
    public void Record_InvalidRow_CountsWithoutAName(Dimension dimension, string key)
    {
        _store.Report("api", 1, Received("web", "api", 3).With(Row(dimension, key, 3)));

        Assert.Equal([" 3"], Routes("api", Hour));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Import_CopyOfAnotherServer_HasItsRowsOnceOrAGap(bool isCurrent)
    {
        _store.Report("api", 1, Received("web", "api", 3).With(Route("GET /", 3)));
        var (since, items) = _store.Export();
        var page = new TrafficCopyPage { SinceMs = since, NowMs = _store.Now, IncludesBreakdowns = isCurrent };
        page.Proxies.Add(items.OfType<TrackedProxy>());
        page.Breakdowns.Add(isCurrent ? items.OfType<StoredBreakdown>() : []);
        var copy = new TrafficState(_store.Settings, since);

        copy.Import(page, offset: 0);
        _store.Replace(copy);
        _store.Report("api", 1, Received("web", "api", 3).With(Route("GET /", 3)));

        Assert.Equal(isCurrent ? ["GET / 3"] : [], Routes("api", Hour));
        Assert.Equal(!isCurrent, copy.Breakdowns.Gaps.All.Any());
    }

    [Fact]
    public void Outbox_FullOfBreakdowns_DropsTheOldestOfThemAndNoEdge()
    {
        var outbox = new TrafficOutbox(capacity: 2500);
        for (var i = 0; i < 5; i++)
            outbox.Add(new TrafficEntry { Interval = new() { Edges = { Sent("web", "api", 1).With(Route(new string('x', 1000), 1)) } } });

        var edges = outbox.Read(0).Entries.Select(entry => TrafficEntry.Parser.ParseFrom(entry).Interval.Edges.Single());
        Assert.Equal([0, 0, 0, 1, 1], edges.Select(edge => edge.Breakdown.Count));
    }

    private IEnumerable<string> Routes(string service, TimeSpan window)
    {
        var snapshot = _store.Snapshot(window);
        var rows = _store.Breakdown(Dimension.Route, [service], snapshot.Window.From).Rows;
        return BreakdownLine.Summarize(rows.Select(r => new BreakdownLine(r.Name, "", "", snapshot.Total(r.Series))), areRoutes: true)
            .Select(line => $"{line.Name} {line.Stats.Requests}");
    }
}
