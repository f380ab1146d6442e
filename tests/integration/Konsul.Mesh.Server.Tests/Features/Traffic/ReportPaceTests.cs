using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

public sealed class ReportPaceTests
{
    private readonly ManualTimeProvider _time = new();
    private readonly TrafficStore _store;

    public ReportPaceTests()
    {
        var (view, settings) = (new StateStore().View, new TrafficSettings());
        _store = new TrafficStore(settings, "dc1", () => view, _time) { Pace = new(settings, () => true, _time) };
        _time.Advance(TimeSpan.FromMinutes(1));
    }

    [Theory]
    [InlineData(0.1, 4)]
    [InlineData(5, 4)]
    [InlineData(7, 2)]
    [InlineData(30, 1)]
    public void IntervalsPerReport_TakeAtMostTwentySeconds(double intervalSeconds, int expected)
    {
        var settings = new TrafficSettings { ReportInterval = TimeSpan.FromSeconds(intervalSeconds) };

        Assert.Equal(expected, new ReportPace(settings, () => true, _time).IntervalsPerReport("web"));
        Assert.Equal(1, new ReportPace(settings, () => false, _time).IntervalsPerReport("web"));
    }

    [Fact]
    public void Focus_FollowedByAnotherServer_IsNotPassedBackAndEnds()
    {
        var (own, other) = (_store.Pace, new ReportPace(_store.Settings, () => true, _time));
        own.Focus(["web"]);
        other.Follow(own.OwnFocus());

        Assert.Equal((1, 4), (other.IntervalsPerReport("web"), other.IntervalsPerReport("api")));
        Assert.Empty(other.OwnFocus());
        _time.Advance(ReportPace.FocusLease);
        other.Follow(own.OwnFocus());
        Assert.Equal((4, 4), (own.IntervalsPerReport("web"), other.IntervalsPerReport("web")));
    }

    [Fact]
    public async Task Focus_OnOneServer_ReachesTheOthersWithItsReports()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        var leader = cluster[await cluster.LeaderAsync()];
        foreach (var transaction in VeryLargeFleet.Transactions())
            await leader.MustPutAsync("/v1/txn", transaction);
        var paces = cluster.Running.Select(server => server.Server.Traffic.Pace).ToList();
        await Eventually.TrueAsync(() => paces.TrueForAll(pace => pace.IntervalsPerReport("web") == 4), () => "reports are not paced");

        await Eventually.HoldsAsync("all servers follow the focus", () =>
        {
            paces[0].Focus(["web"]);
            return Task.FromResult(paces.TrueForAll(pace => pace.IntervalsPerReport("web") == 1));
        });

        Assert.All(paces, pace => Assert.Equal(4, pace.IntervalsPerReport("api")));
    }

    [Theory]
    [InlineData(0, 20)]
    [InlineData(1, 20)]
    [InlineData(20_000, 65)]
    [InlineData(uint.MaxValue, 65)]
    public void Silence_FollowsThePeriodThatEachProxyPromised(uint nextDurationMs, int silenceSeconds)
    {
        Report(1, nextDurationMs);

        _time.Advance(TimeSpan.FromSeconds(silenceSeconds));
        Assert.True(_store.Proxies.Single().IsReporting);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(_store.Proxies.Single().IsReporting);
    }

    [Fact]
    public void Edges_ShortWindowJustBeforeTheNextLongReport_HasTheCallsAndNoGap()
    {
        Report(1, 20_000);
        _time.Advance(TimeSpan.FromSeconds(20));
        Report(2, 20_000);
        _time.Advance(TimeSpan.FromSeconds(21));

        var (window, edges) = _store.Edges(TimeSpan.FromSeconds(15));

        Assert.Equal(200, edges.Single().Stats.Requests);
        Assert.DoesNotContain(window.Gaps, gap => gap.Kind != GapKind.BeforeStart);
    }

    private void Report(ulong sequence, uint nextDurationMs)
    {
        var interval = new TrafficInterval { Run = 1, Sequence = sequence, DurationMs = 20_000, NextDurationMs = nextDurationMs };
        interval.Edges.Add(Reports.Sent("web", "api", 200));
        _store.Record("node-1", "web-sidecar-proxy", "web", new ProxyReport { Intervals = { interval } });
    }
}
