using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Server.Tests.Http.Overload;

namespace Konsul.Mesh.Server.Tests.Features.Fleet;

public sealed class StreamAdmissionTests
{
    [Theory]
    [InlineData(500, true, null)]
    [InlineData(1500, false, null)]
    [InlineData(1500, true, 1.0)]
    [InlineData(2500, true, 2.0)]
    public void Admit_BeyondTheRate_DelaysOnlyCurrentProxiesOfALargeFleet(int proxies, bool honorsPushback, double? seconds)
    {
        var admission = new TestFleet(proxies).NewServer().Admission;
        Assert.All(Enumerable.Range(1, TestFleet.AdmittedPerSecond), i => Assert.Null(admission.Admit(TestFleet.Key(i), true)));

        Assert.Equal(seconds, admission.Admit(TestFleet.Key(0), honorsPushback)?.TotalSeconds);
    }

    [Theory]
    [InlineData(500, null)]
    [InlineData(1500, 1.0)]
    public void Admit_WithinTheRateButOverloaded_DelaysAProxyOfALargeFleetOnce(int proxies, double? seconds)
    {
        var probes = new ManualPool();
        var fleet = new TestFleet(proxies) { ScheduleProbe = probes.Schedule };
        var admission = fleet.NewServer().Admission;
        Assert.Null(admission.Admit(TestFleet.Key(1), mayRefuse: true));
        fleet.Time.Advance(PoolDelay.Period);
        probes.RunRound();
        fleet.Time.Advance(PoolDelay.Period);

        Assert.Equal(seconds, admission.Admit(TestFleet.Key(0), mayRefuse: true)?.TotalSeconds);
        fleet.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(admission.Admit(TestFleet.Key(0), mayRefuse: true));
    }

    [Fact]
    public void Admit_WhileAnotherProxyTakesTheWholeRate_AdmitsOneThatHasWaited()
    {
        var fleet = new TestFleet(1500);
        var admission = fleet.NewServer().Admission;
        foreach (var expected in new double?[] { 1, 0.5, null, 1 })
        {
            for (var i = 0; i < TestFleet.AdmittedPerSecond; i++)
                admission.Admit(TestFleet.Key(1), mayRefuse: false);
            Assert.Equal(expected, admission.Admit(TestFleet.Key(0), mayRefuse: true)?.TotalSeconds);
            fleet.Time.Advance(TimeSpan.FromSeconds(0.5));
        }
    }

    [Theory]
    [InlineData(600, 221, 200, 0, StreamBalancer.ShedPerSecond)]
    [InlineData(600, 220, 200, 0, 0)]
    [InlineData(600, 600, 200, 5, 0)]
    [InlineData(600, 30, 10, 0, 0)]
    [InlineData(500, 500, 167, 0, 0)]
    public void TryShed_ShedsSlowly_OnlyAboveACurrentShareOfALargeFleet(int proxies, int streams, uint share, int age, int shed)
    {
        var fleet = new TestFleet(proxies);
        var balancer = fleet.NewServer().Balancer;
        balancer.Add(streams);
        balancer.FairShare = share;
        fleet.Time.Advance(TimeSpan.FromSeconds(age));

        Assert.Equal(shed, Enumerable.Range(0, streams).Count(_ => balancer.TryShed()));
        Assert.False(balancer.HasRoom);
    }
}
