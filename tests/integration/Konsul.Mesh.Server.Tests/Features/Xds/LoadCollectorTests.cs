using System.Collections.Immutable;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Lrs;
using Konsul.Mesh.Proxy.Xds.V3;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;

namespace Konsul.Mesh.Server.Tests.Features.Xds;

public sealed class LoadCollectorTests
{
    private const string Api = "v0.api.default.dc1";

    private static readonly ProxySnapshot Snapshot = ProxySnapshot.Empty with
    {
        Clusters = Enumerable.Range(0, LoadCollector.MaxEdges + 1).Select(ClusterOf).ToImmutableDictionary(cluster => cluster.Name),
    };

    private readonly LoadCollector _collector = new();

    [Fact]
    public void Collect_SeveralStreams_SumsEndedCallsOnceAndKeepsThoseInProgress()
    {
        var (first, second) = (_collector.Open()!, _collector.Open()!);
        Record(first, Stats(Api, succeeded: 3, inProgress: 9));
        Record(first, Stats(Api, succeeded: 4, failed: 1, inProgress: 2));
        Record(second, Stats(Api, failed: 5, inProgress: 1));

        var (edge, counts) = Assert.Single(_collector.Collect().Edges);
        Assert.Equal((new LoadEdge("api", "dc1", "v0", ReachedProxy: true), new LoadCounts(7, 6, 0, 3)), (edge, counts));
        _collector.Close(first);
        Assert.Equal(new LoadCounts(InProgress: 1), Assert.Single(_collector.Collect().Edges).Value);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2)]
    public void Collect_ReportLeavesOutALocality_ItsCallsStayInProgressOnlyForNode(bool omitsUnchanged, long inProgress)
    {
        var stream = _collector.Open()!;
        stream.OmitsUnchanged = omitsUnchanged;
        Record(stream, Stats(Api, inProgress: 2));
        Record(stream);
        Assert.Equal(inProgress, _collector.Collect().Edges.Values.Sum(counts => counts.InProgress));

        _collector.Record(stream, new() { ClusterStats = { Stats(Api, succeeded: 2) } }, ProxySnapshot.Empty);
        Assert.Empty(_collector.Collect().Edges);
    }

    [Fact]
    public void Record_UnknownNames_AreIgnored()
    {
        Record(
            _collector.Open()!, Stats("other.default.dc1", succeeded: 1), Stats("", failed: 1, inProgress: 1),
            Stats(Api, inProgress: 1, locality: new string('x', 1000)));

        var load = _collector.Collect();
        Assert.Empty(load.Edges);
        Assert.True(load.IsComplete);
    }

    [Fact]
    public void Record_HugeCounts_DoNotOverflow()
    {
        var huge = Stats(Api, ulong.MaxValue, ulong.MaxValue);

        Record(_collector.Open()!, huge, huge);

        Assert.Equal(4_000_000_000, Assert.Single(_collector.Collect().Edges).Value.Ended);
    }

    [Fact]
    public void Record_TooManyEdges_KeepsTheLimitAndSaysSo()
    {
        Record(_collector.Open()!, [.. Snapshot.Clusters.Keys.Select(name => Stats(name, succeeded: 1))]);

        var load = _collector.Collect();
        Assert.Equal((LoadCollector.MaxEdges, false), (load.Edges.Count, load.IsComplete));
        Assert.True(_collector.Collect().IsComplete);
    }

    [Fact]
    public void Record_TooManyBusyLocalities_KeepsTheLimitUntilTheirStreamEnds()
    {
        var (greedy, other) = (_collector.Open()!, _collector.Open()!);
        Record(greedy, [.. Enumerable.Range(0, LoadCollector.MaxBusyLocalities).Select(i => Stats(Api, inProgress: 1, locality: $"{i}"))]);
        Record(other, Stats(Api, inProgress: 5));

        var load = _collector.Collect();
        Assert.Equal((LoadCollector.MaxBusyLocalities, false), (load.Edges.Single().Value.InProgress, load.IsComplete));
        _collector.Close(greedy);
        Record(other, Stats(Api, inProgress: 5));
        Assert.Equal(5, _collector.Collect().Edges.Single().Value.InProgress);
    }

    [Fact]
    public void Open_TooManyStreams_IsRefusedUntilOneEnds()
    {
        var streams = Enumerable.Range(0, LoadCollector.MaxStreams).Select(_ => _collector.Open()!).ToList();

        Assert.Null(_collector.Open());
        Assert.False(_collector.Collect().IsComplete);
        _collector.Close(streams[0]);
        Assert.NotNull(_collector.Open());
    }

    private static Cluster ClusterOf(int subset) => new()
    {
        Name = $"v{subset}.api.default.dc1",
        Service = "api",
        Datacenter = "dc1",
        Sni = "api",
        Identity = SpiffeId.ForService(ProxySnapshot.Empty.TrustBundle.TrustDomain, "default", "dc1", "api"),
    };

    private static ClusterStats Stats(string cluster, ulong succeeded = 0, ulong failed = 0, ulong inProgress = 0, string locality = "a")
    {
        var stats = new UpstreamLocalityStats
        {
            Locality = new() { SubZone = locality },
            TotalSuccessfulRequests = succeeded,
            TotalErrorRequests = failed,
            TotalRequestsInProgress = inProgress,
        };
        return new() { ClusterName = cluster, UpstreamLocalityStats = { stats } };
    }

    private void Record(LoadCollector.StreamLoad stream, params ClusterStats[] clusters) =>
        _collector.Record(stream, new() { ClusterStats = { clusters } }, Snapshot);
}
