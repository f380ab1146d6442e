namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

/// <summary>The default policy under simulated load. A share of 1 is an even share, and all times are simulated.</summary>
public sealed class PeakEwmaSimulationTests
{
    private static readonly SimulatedInstance Usual = SimulatedInstance.Taking(20);
    private static readonly SimulatedInstance Noisy = SimulatedInstance.Noisy(20);
    private static readonly SimulatedInstance Mixed = SimulatedInstance.WithRoutes(fast: 10, slow: 200, slowFraction: 0.1);

    [Theory]
    [InlineData(1, 50)]
    [InlineData(30, 300)]
    public void Pick_WithAnInstanceThreeTimesSlower_AvoidsIt(int callers, int perSecond)
    {
        SimulatedInstance[] instances = [SimulatedInstance.Taking(60), .. Usual.Times(5)];

        var result = Measure(new SimulatedService(instances, callers), perSecond);
        var yardstick = Measure(new SimulatedService(instances, callers) { UsesLeastConnections = true }, perSecond);

        Assert.InRange(result.Shares[0], 0, 0.4);
        Assert.InRange(result.P90 / yardstick.P90, 0, 0.75);
        Assert.All(result.Shares[1..], share => Assert.InRange(share, 1.1, 1.25));
    }

    [Fact]
    public void Pick_WithANoisyInstanceThreeTimesSlower_AvoidsIt() =>
        Assert.InRange(Measure(new SimulatedService([SimulatedInstance.Noisy(60), .. Noisy.Times(5)]), 50).Shares[0], 0, 0.4);

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public void Pick_WithAnInstanceTenTimesSlower_HardlyUsesIt(int callers)
    {
        var service = new SimulatedService([SimulatedInstance.Taking(200), .. Usual.Times(5)], callers);

        Assert.InRange(Measure(service, 300).Shares[0], 0, 0.1);
    }

    [Fact]
    public void Pick_WithAnInstanceALittleSlower_LeavesItsShare() =>
        Assert.InRange(Measure(new SimulatedService([SimulatedInstance.Taking(26), .. Usual.Times(5)]), 50).Shares[0], 0.95, 1.05);

    [Theory]
    [InlineData(1, 1.3)]
    [InlineData(30, 1.0)]
    public void Pick_AmongSingleThreadedAppsWithSlowCalls_SeldomQueuesBehindOne(int callers, double limit)
    {
        var app = SimulatedInstance.WithRoutes(fast: 10, slow: 300, slowFraction: 0.05) with { IsSingleThreaded = true };

        var result = Measure(new SimulatedService(app.Times(6), callers), 120);
        var yardstick = Measure(new SimulatedService(app.Times(6), callers) { UsesLeastConnections = true }, 120);

        Assert.InRange(result.Mean / yardstick.Mean, 0, limit);
    }

    [Fact]
    public void Pick_ByManyCallersWithOneFasterApp_DoesNotOverloadIt()
    {
        var usual = Usual with { IsSingleThreaded = true };
        var faster = SimulatedInstance.Taking(10) with { IsSingleThreaded = true };
        SimulatedInstance[] instances = [faster, .. usual.Times(5)];

        var result = Measure(new SimulatedService(instances, callers: 30), 220);
        var yardstick = Measure(new SimulatedService(instances, callers: 30) { UsesLeastConnections = true }, 220);

        Assert.InRange(result.P90 / yardstick.P90, 0, 1.1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public void Pick_AmongEqualInstances_SharesEvenly(int callers)
    {
        Assert.All(Shares(Usual), share => Assert.InRange(share, 0.98, 1.02));
        Assert.All(Shares(Noisy), share => Assert.InRange(share, 0.97, 1.03));
        Assert.All(Shares(Mixed), share => Assert.InRange(share, 0.85, 1.15));

        double[] Shares(SimulatedInstance instance) => Measure(new SimulatedService(instance.Times(6), callers), 100).Shares;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public void Pick_WithWeightsAndNoisyLatencies_FollowsTheWeights(int callers)
    {
        var service = new SimulatedService([Noisy with { Weight = 4 }, .. Noisy.Times(4)], callers);

        // Half of all calls is 2.5 even shares.
        Assert.InRange(Measure(service, 50).Shares[0], 2.35, 2.65);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public void Pick_EarlyInSlowStartUnderLoad_SparesTheIdleNewcomer(int callers)
    {
        var service = new SimulatedService(Usual.Times(6), callers);
        service.BeginSlowStart(instance: 0, seconds: 200);

        Assert.InRange(service.Run(seconds: 20, perSecond: 600).Shares[0], 0.05, 0.25);
    }

    [Theory]
    [InlineData(60, 1, 10)]
    [InlineData(60, 30, 10)]
    [InlineData(200, 1, 30)]
    [InlineData(200, 30, 30)]
    public void Pick_AfterASlowInstanceRecovered_GivesItsShareBack(int milliseconds, int callers, int seconds)
    {
        var service = new SimulatedService([SimulatedInstance.Taking(milliseconds), .. Usual.Times(5)], callers);
        service.Run(seconds: 30, perSecond: 100);

        service.Instances[0] = Usual;
        service.Run(seconds, perSecond: 100);

        Assert.InRange(service.Run(seconds: 20, perSecond: 100).Shares[0], 0.9, 1.6);
    }

    [Theory]
    [InlineData(3, 1, 1.0)]
    [InlineData(3, 30, 1.0)]
    [InlineData(3, 1, 0.3)]
    [InlineData(12, 1, 1.0)]
    public void Pick_WithAnInstanceThatAnswersErrorsAtOnce_GivesItNoMoreThanItsShare(int instances, int callers, double errors)
    {
        var service = new SimulatedService([Usual with { Errors = errors }, .. Usual.Times(instances - 1)], callers);

        Assert.InRange(Measure(service, 300).Shares[0], 0, 1.03);
    }

    [Theory]
    [InlineData(1, 1.0, 10)]
    [InlineData(1, 1.0, 100)]
    [InlineData(1, 0.5, 100)]
    [InlineData(1, 0.1, 100)]
    [InlineData(30, 1.0, 100)]
    public void Pick_WhenOneOfThreeSlowInstancesBeginsToRefuse_GivesItNoMoreThanItsShare(int callers, double errors, int perSecond)
    {
        var slow = SimulatedInstance.Taking(300);
        var service = new SimulatedService(slow.Times(3), callers);
        service.Run(seconds: 30, perSecond);

        service.Instances[0] = slow with { Errors = errors };

        Assert.InRange(service.Run(seconds: 60, perSecond).Shares[0], 0, 1.05);
    }

    [Fact]
    public void Pick_WhenAllInstancesAnswerSomeErrors_StillAvoidsASlowOne()
    {
        var usual = Usual with { Errors = 0.2 };
        var slow = SimulatedInstance.Taking(60) with { Errors = 0.2 };

        Assert.InRange(Measure(new SimulatedService([slow, .. usual.Times(5)]), 50).Shares[0], 0, 0.4);
    }

    private static SimulatedService.Result Measure(SimulatedService service, int perSecond)
    {
        service.Run(seconds: 30, perSecond);
        return service.Run(seconds: 180, perSecond);
    }
}
