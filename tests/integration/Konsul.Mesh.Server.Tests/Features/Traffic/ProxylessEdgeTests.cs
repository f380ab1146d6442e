using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>How the counts of the proxyless client web combine with the reports of api's sidecars.</summary>
public sealed class ProxylessEdgeTests
{
    private const CountedBy Alone = CountedBy.Library;
    private const CountedBy Twice = CountedBy.LibraryAndDestination;

    private readonly TrafficSettings _settings = new();
    private readonly TrafficStore _store;

    public ProxylessEdgeTests()
    {
        var (view, time) = (new StateStore().View, new ManualTimeProvider());
        _store = new TrafficStore(_settings, "dc1", () => view, time);
        time.Advance(_settings.ReportInterval);
    }

    [Fact]
    public void Edges_SidecarReportsTheSameCalls_AreAsWithoutTheLibrary()
    {
        // The library lags behind, and its errors include denials and NOT_FOUND.
        _store.Report("web", 1, Counted(Twice, "", requests: 90, errors: 40));
        _store.Report("api", 1, new EdgeReport(Timed(100)) { Errors = 5, Denied = 15, ClientErrors = 20 });

        Assert.Equal([": 100 calls, 5 failed, 15 denied, 100 timed"], Edges());
        var points = _store.Snapshot(TimeSpan.FromMinutes(1)).Points(_store.ReportedPeriod, (_, _) => true).Points;
        Assert.Equal(100, points.Sum(point => point.Stats?.Values[TrafficStats.RequestsIndex] ?? 0), precision: 3);
    }

    [Fact]
    public void Edges_SomeSubsetsHaveSidecars_EachHasTheBestReportOfIt()
    {
        _store.Report("web", 1, Counted(Twice, "v1", 60, 0), Counted(Twice, "v2", 30, 30), Counted(Alone, "v3", 10, 7));
        _store.Report("api", 1, new EdgeReport(Timed(90)) { Errors = 30 });

        string[] received = ["v1: 60 calls, 0 failed, 0 denied, 60 timed", "v2: 30 calls, 30 failed, 0 denied, 30 timed"];
        Assert.Equal([.. received, "v3: 10 calls, 7 failed, 0 denied, 0 timed"], Edges());
        Assert.Equal(received, Edges(Reporter.Destination));
        Assert.Equal(3, Edges(Reporter.Source).Count);
    }

    [Fact]
    public void Edges_AsTheDestinationCountsThem_HaveEachFlagInTheSubsetWhoseCallersSawIt()
    {
        var refused = new EdgeReport(Sent("web", "api", 10)) { Subset = "v2", Denied = 10, Flags = { ["INT"] = 10 } };
        _store.Report("web", 1, new EdgeReport(Sent("web", "api", 90)) { Subset = "v1" }, refused);
        _store.Report("api", 1, new EdgeReport(Received("web", "api", 100)) { Denied = 10, Flags = { ["INT"] = 10, ["DC"] = 20 } });

        var rows =
            from edge in _store.Snapshot(TimeSpan.FromMinutes(1)).Edges(reporter: (_, _) => Reporter.Destination)
            orderby edge.Subset
            select $"{edge.Subset}: {edge.Stats.Denied} denied, {string.Join(' ', edge.Stats.ToCallStats().Flags)}";

        Assert.Equal(["v1: 0 denied, [DC, 18]", "v2: 10 denied, [DC, 2] [INT, 10]"], rows);
    }

    [Theory]
    [InlineData("")]
    [InlineData("dc2")]
    public void Edges_DestinationReportsNothingHere_HaveTheLibrarysCounts(string datacenter)
    {
        _store.Report("web", 1, new EdgeReport(Counted(Twice, "v1", 10, 4)) { Datacenter = datacenter });

        Assert.Equal(["v1: 10 calls, 4 failed, 0 denied, 0 timed"], Edges());
    }

    [Fact]
    public void Edges_SourceHasSidecarsToo_CountEachCallOnceInOneRow()
    {
        var fromSidecar = new EdgeReport(Timed(25)) { Inbound = false };
        _store.Report("web", 1, fromSidecar, Counted(Twice, "", 75, 0), Counted(Alone, "", 8, 8));
        _store.Report("api", 1, Timed(100));

        Assert.Equal([": 108 calls, 8 failed, 0 denied, 100 timed"], Edges());
    }

    [Fact]
    public void Edges_CopiedToAnotherServer_StillGiveWay()
    {
        _store.Report("web", 1, Counted(Twice, "", 10, 10));
        _store.Report("api", 1, Timed(10));
        var (since, items) = _store.Export();
        var copy = new TrafficState(_settings, since);

        copy.Import(new TrafficCopyPage { Edges = { items.OfType<StoredEdge>() } }, offset: 0);
        _store.Replace(copy);

        Assert.Equal([": 10 calls, 0 failed, 0 denied, 10 timed"], Edges());
    }

    [Fact]
    public void Calls_OnlyTheLibraryReports_ItsFailuresAreNotTakenAsAllowed()
    {
        _store.Report("web", 1, Counted(Alone, "v1", 10, 4), Counted(Alone, "v2", 5, 5));

        var call = Assert.Single(_store.Calls(null).Calls);
        Assert.Equal((6, false), (call.Allowed, call.ReportedByDestination));
    }

    private static EdgeReport Counted(CountedBy countedBy, string subset, ulong requests, ulong errors) =>
        new(Sent("web", "api", requests)) { Protocol = Protocol.Grpc, Subset = subset, Errors = errors, CountedBy = countedBy };

    private static EdgeReport Timed(ulong requests) =>
        new(Received("web", "api", requests)) { Protocol = Protocol.Grpc, Latency = { requests } };

    private List<string> Edges(Reporter reporter = Reporter.Both) =>
    [
        .. from edge in _store.Snapshot(TimeSpan.FromMinutes(1)).Edges(reporter: (_, _) => reporter)
           orderby edge.Subset
           let stats = edge.Stats
           select $"{edge.Subset}: {stats.Requests} calls, {stats.Errors} failed, {stats.Denied} denied, "
               + $"{stats.Latency.ToArray().Sum():0} timed",
    ];
}
