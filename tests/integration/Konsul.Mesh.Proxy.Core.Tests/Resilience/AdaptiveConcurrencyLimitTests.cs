namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>The adaptive limit under simulated load. All times are simulated seconds.</summary>
public sealed class AdaptiveConcurrencyLimitTests
{
    private const double Never = double.PositiveInfinity;

    /// <summary>The calls per second that <see cref="Queueing"/> can serve.</summary>
    private const int Capacity = 200;

    private static readonly SimulatedApp Healthy = SimulatedApp.Taking(0.2);
    private static readonly SimulatedApp Queueing = Healthy with { Workers = 40 };

    private static readonly Dictionary<string, SimulatedApp> HealthyApps = new()
    {
        ["usual"] = Healthy,
        ["fast"] = SimulatedApp.Taking(0.002),
        ["slow"] = SimulatedApp.Taking(5),
        ["noisy"] = SimulatedApp.Noisy(0.5),
        ["few slow routes"] = SimulatedApp.Taking(0.01).WithRoute(SimulatedApp.Taking(2), 0.1),
        ["many slow routes"] = SimulatedApp.Taking(0.01).WithRoute(SimulatedApp.Taking(2), 0.75),
        ["some long polls"] = Healthy.WithRoute(SimulatedApp.Taking(30), 0.3),
        ["only long polls"] = new(random => Math.Min(60, 120 * random.NextDouble())),
        ["uploads"] = SimulatedApp.Between(5, 40),
        ["reports"] = SimulatedApp.Noisy(20),
    };

    public static TheoryData<string> HealthyAppNames => [.. HealthyApps.Keys];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FiftyCallsPerSecond_ToAHealthyApp_AreNeverRefused(bool isSteady) =>
        Assert.Equal(0, new LimitSimulation(Healthy) { IsSteady = isSteady }.Run(seconds: 180, perSecond: 50).Refused);

    /// <summary>Each phase changes the rate or the app's normal latency, from one moment to the next.</summary>
    [Theory]
    [MemberData(nameof(HealthyAppNames))]
    public void Calls_ToAnAppThatDoesNotQueue_AreNeverRefused(string name)
    {
        foreach (var (seed, other) in HealthyApps.Values.Index())
        {
            var simulation = new LimitSimulation(HealthyApps[name], seed);
            simulation.Run(seconds: 90, perSecond: 30);
            simulation.Run(seconds: 30, perSecond: 200);
            simulation.Burst(1200);
            simulation.Run(seconds: 60, perSecond: 5);
            simulation.App = other;
            simulation.Run(seconds: 90, perSecond: seed % 2 == 0 ? 20 : 100);

            Assert.Equal((seed, 0), (seed, simulation.Refused));
        }
    }

    [Theory]
    [InlineData(300, 0, 2, 0)]
    [InlineData(300, 0, 2, 30)]
    [InlineData(1200, 0, 6.2, 0)]
    [InlineData(1200, 0, 10, 50)]
    [InlineData(1200, 1, 10, 50)]
    [InlineData(1200, 2, 10, 50)]
    public void Bursts_ThatTheAppWorksOff_AreNeverRefused(int calls, double length, double period, int background)
    {
        foreach (var app in new[] { Healthy, Queueing })
        {
            var simulation = new LimitSimulation(app);
            for (var i = 0; i < 20; i++)
            {
                simulation.Burst(calls, length);
                simulation.Run(period, background);
            }

            Assert.Equal(0, simulation.Refused);
        }
    }

    [Theory]
    [InlineData(1, 4)]
    [InlineData(40, 180)]
    public void Calls_ToABusyAppThatKeepsUp_AreNeverRefused(int workers, int perSecond) =>
        Assert.Equal(0, new LimitSimulation(SimulatedApp.Noisy(0.2) with { Workers = workers }).Run(seconds: 600, perSecond).Refused);

    [Theory]
    [InlineData("only long polls", 20)]
    [InlineData("some long polls", 5)]
    [InlineData("many slow routes", 1)]
    [InlineData("noisy", 0.3)]
    public void Calls_ThatClientsCancelThoughNothingQueues_AreNeverRefused(string name, double timeout) =>
        Assert.Equal(0, new LimitSimulation(HealthyApps[name]) { Timeout = timeout }.Run(seconds: 300, perSecond: 100).Refused);

    [Fact]
    public void Calls_ToAnAppThatSlowsDownByDegrees_AreNeverRefused()
    {
        var simulation = new LimitSimulation(Healthy);
        for (var latency = 0.2; latency < 2; latency += 0.03)
        {
            simulation.App = SimulatedApp.Taking(latency);
            simulation.Run(seconds: 1, perSecond: 100);
        }

        simulation.Run(seconds: 60, perSecond: 100);

        Assert.Equal(0, simulation.Refused);
    }

    [Fact]
    public void Limit_WhenCallsTimeOutWhateverTheLoad_IsLifted()
    {
        var simulation = new LimitSimulation(Healthy) { Timeout = 1.4 };
        simulation.Run(seconds: 30, perSecond: 50);
        simulation.App = SimulatedApp.Between(1, 1.6);
        simulation.Run(seconds: 60, perSecond: 50);

        Assert.Equal(0, simulation.Run(seconds: 60, perSecond: 50).Refused);
    }

    [Fact]
    public void Overload_ThatIsSlightAndLasts_DoesNotBecomeTheBaseline()
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 600, 1.05 * Capacity);

        Assert.InRange(simulation.Run(seconds: 300, 1.05 * Capacity).P90, 0.2, 6);
    }

    [Fact]
    public void Calls_AfterTheAppPaused_AreNeverRefused()
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, perSecond: 100);
        simulation.App = Queueing with { Workers = 0 };
        simulation.Run(seconds: 5, perSecond: 100);
        simulation.App = Queueing;
        simulation.Run(seconds: 30, perSecond: 100);

        Assert.Equal(0, simulation.Refused);
    }

    [Theory]
    [InlineData(1.2, Never, false, 1)]
    [InlineData(2, Never, false, 1)]
    [InlineData(5, Never, false, 1)]
    [InlineData(2, 0.35, false, 1)]
    [InlineData(2, 1, false, 1)]
    [InlineData(2, 1, true, 1)]
    [InlineData(2, 5, false, 1)]
    [InlineData(5, 2, false, 1)]
    [InlineData(2, Never, false, 10)]
    [InlineData(2, 2, false, 10)]
    [InlineData(2, 2, false, 30)]
    public void Overload_OfAnAppThatQueues_IsShedUntilItEnds(double load, double timeout, bool skipsCanceled, int callers)
    {
        var simulation = new LimitSimulation(Queueing with { SkipsCanceled = skipsCanceled }, callers: callers) { Timeout = timeout };
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 40, load * Capacity);

        var overloaded = simulation.Run(seconds: 240, load * Capacity);
        simulation.Run(seconds: 3, Capacity / 2);
        simulation.Timeout = Never;
        simulation.Run(seconds: 3, Capacity / 2);
        simulation.Burst(1200);
        var recovered = simulation.Run(seconds: 30, Capacity / 2);

        Assert.InRange(overloaded.Goodput / Capacity, timeout < 0.5 ? 0.5 : 0.9, 1.01);
        Assert.InRange(overloaded.P90, 0.2, 0.8);
        Assert.Equal(0, recovered.Refused);
    }

    [Theory]
    [InlineData(Never)]
    [InlineData(1)]
    public void Overload_AsTheFirstTraffic_IsShed(double timeout)
    {
        var simulation = new LimitSimulation(Queueing) { Timeout = timeout };
        simulation.Run(seconds: 20, 2 * Capacity);

        var overloaded = simulation.Run(seconds: 60, 2 * Capacity);

        Assert.InRange(overloaded.Goodput / Capacity, 0.9, 1.01);
        Assert.InRange(overloaded.P90, 0.2, 1);
    }

    [Fact]
    public void Overload_OfFastAndSlowRoutes_KeepsTheAppBusy()
    {
        var mixed = SimulatedApp.Taking(0.01).WithRoute(SimulatedApp.Taking(0.96), 0.2) with { Workers = 40 };
        var simulation = new LimitSimulation(mixed);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 30, 2 * Capacity);

        var overloaded = simulation.Run(seconds: 120, 2 * Capacity);

        Assert.InRange(overloaded.Goodput / Capacity, 0.85, 1.05);
        Assert.InRange(overloaded.P90, 0.2, 1.5);
    }

    [Fact]
    public void Limit_WhenCapacityDrops_Follows()
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 30, 2 * Capacity);
        simulation.App = Queueing with { Workers = 8 };
        simulation.Run(seconds: 15, 2 * Capacity);

        var overloaded = simulation.Run(seconds: 60, 2 * Capacity);

        Assert.InRange(overloaded.Goodput, 36, 41);
        Assert.InRange(overloaded.P90, 0.2, 0.8);
    }

    [Theory]
    [InlineData(0.5)]
    [InlineData(2)]
    public void Limit_WhenAnOverloadLeavesTheAppSlowerForGood_IsLifted(double latency)
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 30, 2 * Capacity);
        simulation.App = SimulatedApp.Taking(latency);
        simulation.Run(seconds: 40, Capacity / 2);

        Assert.Equal(0, simulation.Run(seconds: 60, Capacity / 2).Refused);
    }

    [Theory]
    [InlineData(0.02)]
    [InlineData(1)]
    public void Overload_AfterTheNormalLatencyChanged_IsJudgedByTheNewOne(double latency)
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.App = SimulatedApp.Taking(latency) with { Workers = (int)(Capacity * latency) };
        simulation.Run(seconds: 45, Capacity / 2);
        Assert.Equal(0, simulation.Refused);
        simulation.Run(seconds: 40, 2 * Capacity);

        var overloaded = simulation.Run(seconds: 60, 2 * Capacity);

        Assert.InRange(overloaded.Goodput / Capacity, 0.9, 1.01);
        Assert.InRange(overloaded.P90, latency, (3 * latency) + 0.15);
    }

    [Fact]
    public void Overload_OfAnAppWhoseLatencyIsNearTheTimeout_IsShed()
    {
        var simulation = new LimitSimulation(SimulatedApp.Taking(1) with { Workers = Capacity }) { Timeout = 1.15 };
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 30, 2 * Capacity);

        Assert.InRange(simulation.Run(seconds: 120, 2 * Capacity).Goodput / Capacity, 0.2, 1.01);
    }

    /// <summary>The latency is constant then, because it is the clients' timeout.</summary>
    [Fact]
    public void Calls_ThatAllTimeOut_AreShedUntilTheAppAnswersAgain()
    {
        var simulation = new LimitSimulation(Healthy) { Timeout = 2 };
        simulation.Run(seconds: 30, perSecond: 100);
        simulation.App = SimulatedApp.Taking(1000);
        simulation.Run(seconds: 10, perSecond: 100);

        var hung = simulation.Run(seconds: 60, perSecond: 100);
        simulation.App = Healthy;
        simulation.Run(seconds: 6, perSecond: 100);

        Assert.InRange(hung.Refused, 5400, 6300);
        Assert.Equal(0, simulation.Run(seconds: 30, perSecond: 100).Refused);
    }

    [Fact]
    public void LongPolls_ThatBeginDuringAnOverload_DoNotKeepTheLimitInForce()
    {
        var simulation = new LimitSimulation(Queueing);
        simulation.Run(seconds: 30, Capacity / 2);
        simulation.Run(seconds: 30, 2 * Capacity);
        simulation.App = Healthy.WithRoute(SimulatedApp.Taking(120), 0.3);
        simulation.Run(seconds: 10, Capacity / 2);

        Assert.Equal(0, simulation.Run(seconds: 200, Capacity / 2).Refused);
    }
}
