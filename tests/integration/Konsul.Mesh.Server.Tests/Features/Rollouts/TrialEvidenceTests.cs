using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>A trial sees every kind of harm that is the version's, and none that is not.</summary>
public sealed class TrialEvidenceTests : DeployedServer
{
    [Theory]
    [InlineData(25)]
    [InlineData(55)]
    public async Task Version_ThatServesAndThenFailsItsProbe_IsRejected(int healthySeconds)
    {
        await StartTrialAsync("b");
        await PassAsync(healthySeconds, ToOld(), ToHeld());

        await DeployAsync("b", NotReady);
        await PassAsync(45, ToOld());

        Assert.Equal(("rejected", RolloutStatus.Reverted), (await StateOfAsync("b"), Latest.Status));
        Assert.Contains("unhealthy", Latest.Reason);
    }

    [Theory]
    [InlineData(1, "released")]
    [InlineData(2, "rejected")]
    public async Task Version_WhoseInstanceRestarts_IsRejectedTheSecondTime(int restarts, string state)
    {
        await StartTrialAsync("b");

        for (var restart = 1; restart <= restarts; restart++)
        {
            await PassAsync(45, ToOld(), ToHeld());
            Assert.Equal("trial", await StateOfAsync("b"));
            await DeployAsync("b", meta: $",'konsul-restarts':'{restart}'");
        }

        await PassAsync(75, ToOld(), ToHeld());
        Assert.Equal(state, await StateOfAsync("b"));
    }

    [Theory]
    [InlineData(KubernetesCatalog.Terminating)]
    [InlineData(LivenessChecks.NoHeartbeat)]
    public async Task Version_WhoseInstanceIsTakenAway_WaitsForANewTrial(string output)
    {
        await StartTrialAsync("b");
        await PassAsync(25, ToOld(), ToHeld());

        await DeployAsync("b", output);
        await PassAsync(180, ToOld());
        Assert.Equal("waiting", await StateOfAsync("b"));
        await StartTrialAsync("b");

        Assert.Equal("trial", await StateOfAsync("b"));
    }

    [Fact]
    public async Task ProbeFailures_ThatTheOldInstancesShare_AreNotTheVersions()
    {
        await RunOnlyVersionAAsync();
        await StartTrialAsync("b");
        await PassAsync(25, ToOld(), ToHeld());

        await DeployAsync("b", NotReady);
        await DeployAsync("a", NotReady);
        await PassAsync(50);
        await DeployAsync("a", output: "");
        await PassAsync(10, ToOld());
        await DeployAsync("b");
        await PassAsync(30, ToOld(), ToHeld());

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Theory]
    [InlineData(0UL, RolloutStatus.Passed)]
    [InlineData(6UL, RolloutStatus.Reverted)]
    public async Task Calls_FromOutsideTheMesh_AreJudgedByTheInstancesOwnReports(ulong errors, RolloutStatus status)
    {
        await DeployAsync("b");

        for (var seconds = 0; seconds < 75; seconds += 5)
        {
            await PassAsync(5);
            ReportReceived("v1", FromOutside(30, errors: 0));
            ReportReceived("b", FromOutside(30, errors));
        }

        Assert.Equal(status, Latest.Status);
    }

    [Fact]
    public async Task Probes_ThatAreAllAHeldInstanceGetsFromOutside_AreNoSignOfHarm()
    {
        await StartTrialAsync("b");
        var slowScrape = FromOutside(1, errors: 0);
        slowScrape.Latency.Clear();
        slowScrape.Latency.Add([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

        for (var seconds = 0; seconds < 70; seconds += 5)
        {
            await PassAsync(5, ToOld(), ToHeld());
            ReportReceived("v1", FromOutside(500, errors: 0));
            ReportReceived("b", slowScrape);
        }

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Theory]
    [InlineData(0UL, 65, RolloutStatus.Passed)]
    [InlineData(24UL, 20, RolloutStatus.Reverted)]
    public async Task Version_ThatGetsAllCalls_IsComparedWithThePast(ulong errors, int seconds, RolloutStatus status)
    {
        await StartTrialAsync("b");

        await PassAsync(seconds, ToHeld(errors, count: 120));

        Assert.Equal(status, Latest.Status);
    }

    [Fact]
    public async Task Version_ThatFailsItsCalls_IsNotReleasedForLackOfAComparison()
    {
        await DeployAsync("b");

        await PassAsync(135, ToHeld(errors: 15));

        Assert.Equal("rejected", await StateOfAsync("b"));
    }

    [Fact]
    public async Task Version_ThatGetsNoCalls_GetsAWiderShareUntilItDoes()
    {
        await StartTrialAsync("b");
        List<int> shares = [];

        while (TrialPercent() < 100 && shares.Count < 12)
        {
            shares.Add(TrialPercent());
            await PassAsync(5, ToOld());
        }

        await PassAsync(45, ToHeld(count: 120));
        Assert.Equal([20, 50], shares.Distinct());
        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Theory]
    [InlineData(false, "released")]
    [InlineData(true, "rejected")]
    public async Task Caller_ThatStops_CountsOnlyAgainstAVersionThatHadACall(bool hadCall, string state)
    {
        await StartTrialAsync("b");

        await PassAsync(5, hadCall ? [ToHeld(count: 1)] : []);
        await PassAsync(130);

        Assert.Equal(state, await StateOfAsync("b"));
    }

    [Fact]
    public async Task Version_ThatGetsItsShare_KeepsIt()
    {
        await StartTrialAsync("b");

        await PassAsync(50, ToOld(), ToHeld());

        Assert.Equal(20, TrialPercent());
    }

    [Theory]
    [InlineData(120UL, 30UL)]
    [InlineData(30UL, 120UL)]
    public async Task Outage_OfADependency_IsNotTheVersions(ulong toOld, ulong toHeld)
    {
        await StartTrialAsync("b");
        await PassAsync(15, ToOld(), ToHeld());

        await PassAsync(20, new(Calls(count: toOld, errors: toOld)) { Subset = "v1" }, ToHeld(toHeld, toHeld));
        await PassAsync(60, ToOld(), ToHeld());

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Fact]
    public async Task Version_ThatIsBad_DoesNotHideBehindAnOutage()
    {
        await StartTrialAsync("b");
        await PassAsync(25, ToOld(), ToHeld());

        await PassAsync(110, ToOld(errors: 24), ToHeld(errors: 30));

        Assert.Equal(RolloutStatus.Reverted, Latest.Status);
    }

    [Theory]
    [InlineData(-3600)]
    [InlineData(-90)]
    [InlineData(90)]
    [InlineData(3600)]
    public async Task Trial_LastsItsTime_WhenTheClockJumps(int seconds)
    {
        await StartTrialAsync("b");
        await PassAsync(25, ToOld(), ToHeld());
        var trial = Latest.Id;

        Time.StepWallClock(TimeSpan.FromSeconds(seconds));
        await PassAsync(5, ToOld(), ToHeld());
        Acl.Server.Server.Traffic.Maintain();
        await PassAsync(25, ToOld(), ToHeld());
        Assert.Equal((trial, RolloutStatus.Running), (Latest.Id, Latest.Status));
        await PassAsync(10, ToOld(), ToHeld());

        Assert.Equal((trial, RolloutStatus.Passed), (Latest.Id, Latest.Status));
        Assert.InRange(Latest.Calls, 330, 420);
        Assert.InRange((await MustAsync($"GET /v1/mesh/rollout/{trial}")).GetProperty("ElapsedSeconds").GetDouble(), 60, 75);
    }

    private static EdgeReport FromOutside(ulong count, ulong errors) =>
        new(Calls(from: "", count: count, errors: errors)) { Inbound = true };

    private int TrialPercent() => View.Rollouts.TrialOf("api", "b")!.Plan.Percent;
}
