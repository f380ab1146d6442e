using System.Net;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Source = Konsul.Mesh.Proxy.Core.Tests.Resilience.QueueSimulation.Source;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>The queue before an app under simulated load. All times are simulated seconds.</summary>
public sealed class AdmissionControllerTests
{
    private const int Auto = QueueSimulation.Automatic;
    private const double Never = double.PositiveInfinity;
    private const int Seeds = 2;

    /// <summary>Four workers that take 100 ms serve 40 calls per second.</summary>
    private const int Workers = 4;
    private const int Capacity = 40;

    private static readonly Source Web = new("web", SimulatedApp.Taking(0.1)) { Timeout = 2 };
    private static readonly Source Batch = Web with { Caller = "batch" };
    private static readonly Source Polls = new("web", SimulatedApp.Taking(30)) { Route = 1, IsLongPoll = true, CallsAgain = true };

    public static MatrixTheoryData<int, double, int> Floods => new([Workers, Auto], [1, 2, 5, Never], [70, 200]);

    [Theory]
    [MemberData(nameof(Floods))]
    public void Flood_CostsOnlyItsOwnCalls_AndEndsWithItsCaller(int limit, double timeout, int perSecond)
    {
        const double Start = 20;
        const double End = 120;

        // Before a limit is found, everything reaches the app, which must work it off.
        var settled = limit == Auto ? Start + (perSecond / 7.0) : 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var (web, batch) = (Web with { Timeout = timeout }, Batch with { Timeout = timeout });
            var simulation = new QueueSimulation(limit, seed) { Workers = Workers };
            simulation.Send(web, 10, 0, End + 20);
            simulation.Send(batch, perSecond, Start, End);
            simulation.RunUntil(End + 30);

            Assert.InRange(simulation.SuccessOf(web, from: settled), 0.99, 1);
            Assert.InRange(simulation.Goodput(Math.Max(Start, settled), End) / Capacity, 0.93, 1.02);
            Assert.InRange(simulation.Calls.Where(call => call.HasFailed).Max(call => call.Ended)!.Value - End, -1, 2);
        }
    }

    [Theory]
    [InlineData(0.8, 0.5)]
    [InlineData(3, 5)]
    [InlineData(2, 3, 6)]
    public void Flood_OfSlowerCalls_LeavesTheQuietCallerItsSlots(double work, double timeout, int perSecond = 70)
    {
        var web = Web with { Timeout = 5 };
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Send(web, 5, 0, 100);
        simulation.Send(Batch with { App = SimulatedApp.Taking(work), Route = 1, Timeout = timeout }, perSecond, 10, 100);
        simulation.RunUntil(110);

        Assert.InRange(simulation.SuccessOf(web), 0.99, 1);
    }

    [Fact]
    public void Auto_WhenQuickCallsHideTheAppsQueue_StaysNearItsCapacity()
    {
        var simulation = new QueueSimulation(Auto) { Workers = Workers };
        simulation.At(20, () => simulation.NewestFirst = 0.6);
        simulation.Send(Web, 10, 0, 300);
        simulation.Send(Batch, 70, 10, 300);
        simulation.RunUntil(310);

        Assert.InRange(simulation.SuccessOf(Web, from: 20), 0.97, 1);
        Assert.InRange(simulation.Goodput(20, 300) / Capacity, 0.93, 1.02);
    }

    [Fact]
    public void Auto_InAFloodOfFastAndSlowRoutes_KeepsTheAppBusy()
    {
        var mixed = Batch with { App = SimulatedApp.Taking(0.01).WithRoute(SimulatedApp.Taking(0.96), 0.2), Timeout = 5 };
        var simulation = new QueueSimulation(Auto) { Workers = 40 };
        simulation.Send(mixed, 100, 0, 150);
        simulation.Send(mixed, 300, 20, 150);
        simulation.RunUntil(150);

        Assert.InRange(simulation.Goodput(40, 150) / 200, 0.8, 1.05);
    }

    [Fact]
    public void Flood_WhoseClientsLeaveBeforeTheAppIsDone_DoesNotPileUpInTheApp()
    {
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Send(Web, 10, 0, 100);
        simulation.Send(Batch with { Timeout = 0.03 }, 300, 10, 100);
        simulation.RunUntil(110);

        Assert.InRange(simulation.Peak, Workers, 3 * Workers);
        Assert.InRange(simulation.SuccessOf(Web), 0.99, 1);
    }

    [Fact]
    public void Flood_OfOneOutsideClient_LeavesTheOthersTheirTurns()
    {
        var quiet = Web with { Caller = "gateway", Client = IPAddress.Parse("192.0.2.1") };
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Send(quiet, 10, 0, 100);
        simulation.Send(quiet with { Client = IPAddress.Parse("192.0.2.2") }, 200, 10, 100);
        simulation.RunUntil(110);

        Assert.InRange(simulation.SuccessOf(quiet), 0.99, 1);
    }

    [Fact]
    public void Flood_OfManyOutsideClients_GetsTheTurnsOfOneCaller_AndKeepsTheAppUseful()
    {
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Send(Web, 10, 0, 100);
        for (var i = 0; i < 1000; i++)
        {
            simulation.Send(Batch with { Client = new IPAddress(i), Timeout = 0.4 }, 0.2, 10, 100);
        }

        simulation.RunUntil(110);

        Assert.InRange(simulation.SuccessOf(Web), 0.99, 1);
        Assert.InRange(simulation.Goodput(10, 100) / Capacity, 0.9, 1.02);
    }

    [Theory]
    [InlineData(new string[0], 0.5, 0.75)]
    [InlineData(new[] { "web" }, 0.99, 1)]
    [InlineData(new[] { "batch", "web" }, 0, 0.05)]
    public void Priority_DecidesWhoGetsMoreThanAnEvenShare(string[] priority, double least, double most)
    {
        var simulation = new QueueSimulation(Workers, seed: 1, priority) { Workers = Workers };
        simulation.Send(Web, 30, 0, 100);
        simulation.Send(Batch, 70, 0, 100);
        simulation.RunUntil(110);

        Assert.InRange(simulation.SuccessOf(Web), least, most);
    }

    [Fact]
    public void Calls_ToAHungApp_AreBoundedInNumberAndTime()
    {
        var simulation = new QueueSimulation(Workers) { Workers = 0 };
        simulation.Burst(Batch with { IsGet = false, Timeout = Never }, 3 * AdmissionController.MaxWaiting, at: 0);
        simulation.Burst(Web with { IsGet = false, Timeout = Never }, 10, at: 0);

        simulation.RunUntil(1);
        Assert.Equal(AdmissionController.MaxWaiting + Workers, simulation.Calls.Count(call => !call.IsRefused));
        Assert.DoesNotContain(simulation.Calls, call => call.IsRefused && call.Source.Caller == "web");

        simulation.RunUntil(61);
        Assert.All(simulation.Calls, call => Assert.True(call.IsRefused || call.Arrived is not null));
    }

    [Theory]
    [InlineData(Workers)]
    [InlineData(Auto)]
    public void Bursts_BusyPeriodsAndPatientPools_ThatTheAppWorksOff_LoseNoCall(int limit)
    {
        var patient = Web with { Timeout = 30 };
        for (var seed = 0; seed < Seeds; seed++)
        {
            var simulation = new QueueSimulation(limit, seed) { Workers = Workers };
            simulation.Send(patient, 10, 0, 100);
            simulation.Burst(patient, 600, at: 10);
            simulation.Send(patient, 200, 50, 52);
            simulation.Send(patient, 0.9 * Capacity, 100, 700);
            simulation.Burst(patient with { CallsAgain = true }, 500, at: 720);
            simulation.RunUntil(1000);

            Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
        }
    }

    [Theory]
    [InlineData(40, 5)]
    [InlineData(40, 12)]
    [InlineData(Auto, 5)]
    [InlineData(Auto, 12)]
    public void ColdStart_LosesNoCall(int limit, double seconds)
    {
        var simulation = new QueueSimulation(limit) { Workers = 0 };
        simulation.At(seconds, () => simulation.Workers = 40);
        simulation.Send(Web with { Timeout = 30 }, 100, 0, 60);
        simulation.RunUntil(90);

        Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
    }

    /// <summary>A dependency slows every call of an app that has no bound of its own, at once or by degrees.</summary>
    [Theory]
    [InlineData(0.01, 1, 0)]
    [InlineData(0.01, 1, 10)]
    [InlineData(0.01, 1, 60)]
    [InlineData(0.05, 3, 0)]
    [InlineData(0.05, 3, 10)]
    [InlineData(0.2, 2, 20)]
    [InlineData(0.2, 2, 60)]
    public void Auto_WhenADependencyGetsSlower_LosesNoCall(double before, double after, double overSeconds)
    {
        foreach (var perSecond in new[] { 20, 100, 1000 })
        {
            var simulation = new QueueSimulation(Auto);
            var app = new SimulatedApp(random =>
            {
                var progress = simulation.Now < 20 ? 0 : Math.Min(1, (simulation.Now - 20 + 0.001) / overSeconds);
                return SimulatedApp.Taking(double.Lerp(before, after, progress)).Work(random);
            });
            simulation.Send(new Source("web", app) { Timeout = 10 }, perSecond, 0, 100);
            simulation.RunUntil(120);

            Assert.Equal((perSecond, 0), (perSecond, simulation.Calls.Count(call => call.HasFailed)));
        }
    }

    [Fact]
    public void Auto_WhenTheMixOfRoutesThatDifferAHundredfoldShifts_LosesNoCall()
    {
        var quick = Web with { App = SimulatedApp.Noisy(0.01), Timeout = 30 };
        var slow = quick with { App = SimulatedApp.Noisy(1), Route = 1 };
        for (var seed = 0; seed < Seeds; seed++)
        {
            var simulation = new QueueSimulation(Auto, seed);
            foreach (var (phase, slowShare) in new[] { 0.01, 0.5, 0.01, 0.9, 0.1, 0.99, 0.3 }.Index())
            {
                simulation.Send(quick, 200 * (1 - slowShare), 20 * phase, 20 * (phase + 1));
                simulation.Send(slow, 200 * slowShare, 20 * phase, 20 * (phase + 1));
            }

            simulation.RunUntil(180);

            Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
        }
    }

    [Fact]
    public void LongPolls_AllReachTheApp_AndDelayOtherCallsOnlyUntilTheyAreKnown()
    {
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Burst(Polls, 500, at: 0);
        simulation.Send(Web with { Timeout = 5 }, 10, 0, 200);
        simulation.RunUntil(200);

        Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
        Assert.All(simulation.Calls.Where(call => call.Sent < 190), call => Assert.InRange(WaitOf(call), 0, call.Sent < 15 ? 15 : 0.3));
    }

    [Theory]
    [InlineData(1, "batch", Source.RandomRoute)]
    [InlineData(2, "batch", Source.RandomRoute)]
    [InlineData(2, "web", Source.RandomRoute)]
    [InlineData(2, "batch", 0)]
    public void LongPolls_WithIdsInTheirPaths_OrOnThePathOfOtherCalls_CostNoCall(int limit, string caller, int route)
    {
        var simulation = new QueueSimulation(limit) { Workers = limit };
        simulation.Send(new Source(caller, SimulatedApp.Taking(8)) { Route = route, IsLongPoll = true, Timeout = 30 }, 2, 2, 100);
        simulation.Send(Web with { Timeout = 3 }, 4, 0, 100);
        simulation.RunUntil(140);

        Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
    }

    [Fact]
    public void LongPolls_DuringAFlood_KeepArriving()
    {
        var simulation = new QueueSimulation(Workers) { Workers = Workers };
        simulation.Burst(Polls, 100, at: 0);
        simulation.Send(Web, 10, 0, 200);
        simulation.Send(Batch, 70, 20, 200);
        simulation.RunUntil(200);

        Assert.Equal(1, simulation.SuccessOf(Polls));
        Assert.InRange(simulation.SuccessOf(Web, from: 20), 0.99, 1);
    }

    [Fact]
    public void LongPolls_AsTheOnlyCalls_WaitOnce()
    {
        var simulation = new QueueSimulation(Workers);
        simulation.Burst(Polls, 500, at: 0);
        simulation.RunUntil(200);

        Assert.All(simulation.Calls, call => Assert.InRange(WaitOf(call), 0, call.Sent == 0 ? 10.1 : 0));
    }

    [Fact]
    public void SlowJobs_BesideQuickCalls_KeepToTheLimit_AndDoNotBlockThose()
    {
        var jobs = new Source("batch", SimulatedApp.Taking(20)) { Route = 1, IsGet = false, CallsAgain = true };
        var simulation = new QueueSimulation(limit: 2);
        simulation.Burst(jobs, 4, at: 0);
        simulation.Send(Web with { App = SimulatedApp.Taking(0.01), Timeout = 3 }, 2, 0, 200);
        simulation.RunUntil(200);

        Assert.InRange(simulation.Peak, 3, 4);
        Assert.DoesNotContain(simulation.Calls, call => call.HasFailed);
    }

    private static double WaitOf(QueueSimulation.Call call) => (call.Arrived ?? Never) - call.Sent;
}
