using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

public sealed class TrafficStoreTests
{
    private const long Cap = 4 << 20;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly ManualTimeProvider _time = new();
    private readonly TrafficStore _store;

    public TrafficStoreTests()
    {
        var view = new StateStore().View;
        _store = new TrafficStore(new TrafficSettings { MemoryBytes = Cap }, "dc1", () => view, _time);
        _time.Advance(Interval);
    }

    [Fact]
    public void Points_StepsThatAreOnlyPartlyReported_HaveTheSameRates()
    {
        _time.Advance(TimeSpan.FromMilliseconds(100));
        for (var sequence = 1ul; sequence <= 5; sequence++)
        {
            _time.Advance(Interval);
            _store.Report("web", sequence, new EdgeReport(Sent("web", "api", 30)) { Errors = 5, Denied = 10, Connections = 15 });
        }

        var points = _store.Snapshot(TimeSpan.FromMinutes(1)).Points(_store.ReportedPeriod, (_, _) => true).Points
            .FindAll(p => p.Stats is not null);

        Assert.InRange(points[^1].Seconds, 0.1, 5.1);
        var expected = new CallRates { Requests = 6, Connections = 3, Errors = 1, Denied = 2 };
        Assert.All(points, point => Assert.Equal(expected, point.Stats!.ToCallRates(point.Seconds)));
    }

    [Fact]
    public void Edges_BothEndsReport_CountsTheSourcesRequestsOnce()
    {
        // Two of the requests were retried, and the source of the other edge has no proxy that reports.
        _store.Report("web", 1, Sent("web", "api", 10));
        _store.Report("api", 1, Received("web", "api", 12), Received("old", "api", 3));

        Assert.Equal(["old api 3", "web api 10"], Edges(Hour));
        Assert.Equal([3, 12], _store.Calls(null).Calls.Select(c => c.Allowed).Order());
    }

    [Fact]
    public void Edges_IntervalsResentAndOutOfOrder_CountsEachOnceAndClosesTheGap()
    {
        _store.Report("web", 1, Sent("web", "api", 1));
        _time.Advance(2 * Interval);
        _store.Report("web", 3, Sent("web", "api", 100));
        Assert.Equal(["missing-reports web"], Gaps());

        foreach (var (sequence, requests) in new (ulong, ulong)[] { (1, 1), (2, 10), (3, 100), (2, 10) })
            _store.Report("web", sequence, Sent("web", "api", requests));

        Assert.Equal(["web api 111"], Edges(Hour));
        Assert.Empty(Gaps());
    }

    [Fact]
    public void Edges_SourceMissedAReport_DestinationMakesUpTheDifference()
    {
        _store.Report("web", 1, Sent("web", "api", 10));
        _time.Advance(2 * Interval);
        _store.Report("web", 3, Sent("web", "api", 10));
        _store.Report("api", 1, Received("web", "api", 30));

        Assert.Equal(["web api 30"], Edges(Hour));
    }

    [Fact]
    public void Edges_SourceOfDeniedConnectionsMissedAReport_CountsEveryDenial()
    {
        var sent = new EdgeReport { Source = "job", Destination = "db", Protocol = Protocol.Tcp, Connections = 7 };
        _store.Report("job", 1, sent);
        _time.Advance(2 * Interval);
        _store.Report("job", 3);
        _store.Report("db", 1, new EdgeReport(sent) { Inbound = true, Connections = 8, Denied = 8 });

        var stats = Assert.Single(_store.Edges(Hour).Edges).Stats;
        Assert.Equal((8, 8), (stats.Connections, stats.Denied));
    }

    [Fact]
    public void Calls_RequestSpansIntervals_ShowsWhileOpenAndCountsOnce()
    {
        var (open, ended) = (Received("web", "api", 0), Received("web", "api", 1));
        open.Open = 1;
        open.Calls.Add(new CallReport { Method = "GET", Path = "/watch", Open = 1 });
        ended.Calls.Add(new CallReport { Method = "GET", Path = "/watch", Allowed = 1 });
        var sequence = 0UL;

        foreach (var edge in new[] { open, open, ended })
        {
            _store.Report("api", ++sequence, edge);
            Assert.Equal(1, Assert.Single(_store.Calls(null).Calls).Allowed);
        }
    }

    [Fact]
    public void Edges_AnHourOfReports_KeepsCountsAndRateWhileMergingSteps()
    {
        for (var sequence = 1UL; sequence <= 700; sequence++, _time.Advance(Interval))
            _store.Report("web", sequence, Sent("web", "api", 10));

        Assert.Equal(["web api 7000"], Edges(Hour));
        Assert.Equal(2, _store.Edges(TimeSpan.FromMinutes(1)).Edges.Single().Stats.RequestsPerSecond, 3);
        Assert.InRange(_store.UsedBytes, 1, 8192);
    }

    [Fact]
    public void AllSeries_ClientErrors_SurviveMergingAndAreNoFlag()
    {
        for (var sequence = 1UL; sequence <= 100; sequence++, _time.Advance(Interval))
            _store.Report("web", sequence, new EdgeReport(Sent("web", "api", 10)) { ClientErrors = 3 });

        var sum = new TrafficStats();
        for (var record = Assert.Single(_store.Snapshot(Hour).AllSeries).Read(); record.MoveNext();)
            record.AddTo(sum, counts: 1, open: 0, rate: 0);

        Assert.Equal((1000, 300, 0, 0), (sum.Requests, sum.ClientErrors, sum.Errors, sum.Flags.Count));
    }

    [Fact]
    public void Maintain_TimePasses_ExpiresStatisticsThenCallsAndFreesTheirMemory()
    {
        _store.Report("api", 1, Received("web", "api", 3));

        Pass(TimeSpan.FromMinutes(2));
        Assert.Empty(Edges(TimeSpan.FromMinutes(1)));
        Assert.Equal(["web api 3"], Edges(Hour));
        Pass(Hour);
        Assert.Empty(Edges(24 * Hour));
        Assert.Empty(_store.Calls(Hour).Calls);
        Assert.Single(_store.Calls(null).Calls);
        Pass(23 * Hour);
        Assert.Empty(_store.Calls(null).Calls);
        Assert.Equal(0, _store.UsedBytes);
    }

    [Fact]
    public void Record_MoreEdgesThanFit_StaysUnderTheCapAndLeavesRoomForOtherServices()
    {
        for (var sequence = 1UL; sequence <= 50; sequence++)
            _store.Report("web", sequence, Enumerable.Range(0, 1000).Select(i => Sent("web", $"api-{sequence}-{i}", 1)));
        _store.Report("job", 1, Sent("job", "db", 7));

        Assert.InRange(_store.UsedBytes, 1, Cap / 3);
        Assert.Contains("job db 7", Edges(Hour));
        Assert.Equal(["overflow web"], Gaps());
    }

    [Fact]
    public void Record_MorePathsThanFit_StaysUnderTheCapAndForgetsNoLaterEdge()
    {
        const int Services = 100, Paths = 500;
        for (var service = 0; service < Services; service++)
        {
            var edge = Received("web", $"api-{service}", Paths);
            edge.Calls.Add(Enumerable.Range(0, Paths).Select(i =>
                new CallReport { Method = "GET", Path = i % 2 == 0 ? $"/users/{i}/orders" : $"/{i:D200}", Allowed = 1 }));
            _store.Report(edge.Destination, 1, edge);
        }

        var calls = _store.Calls(null).Calls;
        Assert.InRange(_store.UsedBytes, 1, Cap);
        Assert.Equal(Services * Paths, calls.Sum(c => c.Allowed));
        Assert.All(calls.CountBy(c => c.Destination), edge => Assert.InRange(edge.Value, 1, CallSet.MaxCalls));
    }

    [Theory]
    [InlineData(false, "job", "db")]
    [InlineData(true, "web", "db")]
    [InlineData(true, "a\u001bb", "web")]
    [InlineData(false, "web", "")]
    public void Record_ForgedOrInvalidEdge_IsDroppedAndLeavesAGap(bool inbound, string source, string destination)
    {
        _store.Report("web", 1, new EdgeReport(Sent(source, destination, 9)) { Inbound = inbound }, Sent("web", "api", 1));

        Assert.Equal(["web api 1"], Edges(Hour));
        Assert.Equal("api", Assert.Single(_store.Calls(null).Calls).Destination);
        Assert.Equal(["overflow web"], Gaps());
    }

    private void Pass(TimeSpan time)
    {
        _time.Advance(time);
        _store.Maintain();
    }

    private IEnumerable<string> Edges(TimeSpan window) =>
        _store.Edges(window).Edges.Select(e => $"{e.Source} {e.Destination} {e.Stats.Requests}").Order(StringComparer.Ordinal);

    private IEnumerable<string> Gaps() =>
        _store.Edges(Hour).Window.Gaps.Where(g => g.Kind != GapKind.BeforeStart).Select(g => $"{g.Kind} {g.Subject}");
}
