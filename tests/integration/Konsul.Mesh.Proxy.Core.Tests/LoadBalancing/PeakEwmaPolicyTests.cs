using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

public sealed class PeakEwmaPolicyTests
{
    [Fact]
    public void Pick_AmongEqualIdleEndpoints_SpreadsEvenly()
    {
        var picks = Of(1, 1, 1, 1, 1).Simulate(5000, _ => 1);

        Assert.All(picks, p => Assert.InRange(p, 950, 1050));
    }

    [Fact]
    public void Pick_AmongTwoIdleEndpoints_TakesTurns()
    {
        var order = new List<int>();

        Of(1, 1).Simulate(40, i => i == 0 ? 2 : 4, order, concurrency: 1);

        Assert.All(order.Chunk(2), pair => Assert.NotEqual(pair[0], pair[1]));
    }

    [Fact]
    public void Pick_WithWeights_FollowsThem()
    {
        var picks = Of(1, 2, 5).Simulate(8000, _ => 1);

        Assert.InRange(picks[0], 800, 1200);
        Assert.InRange(picks[1], 1700, 2300);
        Assert.InRange(picks[2], 4600, 5400);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(8)]
    [InlineData(64)]
    public void Pick_WithWeightsAndConcurrentRequests_FollowsThem(int concurrency) =>
        Assert.InRange(Of(9, 1, 1, 1).Simulate(4000, _ => 100, concurrency: concurrency)[0], 2880, 3120);

    [Fact]
    public void Pick_WithOneSlowEndpoint_AvoidsItAndComesBackWhenItIsFastAgain()
    {
        var cluster = Of(1, 1, 1, 1);
        var slow = true;
        cluster.Simulate(200, _ => 2);

        var whileSlow = cluster.Simulate(2000, i => i == 2 && slow ? 400 : 2);
        slow = false;
        var after = cluster.Simulate(60000, i => i == 2 && slow ? 400 : 2);

        Assert.InRange(whileSlow[2], 1, 60);
        Assert.InRange(after[2], 6000, 16000);
    }

    [Fact]
    public void Pick_WhenAnEndpointHangsWhileTheOthersAreBusy_LosesFewRequestsToIt()
    {
        var cluster = Of(1, 1, 1);
        cluster.Simulate(200, _ => 2, concurrency: 16);

        // The others get slow, so that what is known of the silent one looks good beside them.
        var picks = cluster.Simulate(2000, i => i == 1 ? int.MaxValue : 250, concurrency: 16);

        Assert.InRange(picks[1], 1, 12);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(3, 500)]
    public void Pick_WhenCallersGaveUpOnAnEndpointThatHangs_TriesItSeldomUntilItAnswers(int callers, int othersPending)
    {
        var cluster = Of(1, 1, 1);
        cluster.Simulate(200, _ => 2);
        WaitInVain(callers);
        for (var i = 0; i < 2 * othersPending; i++)
        {
            cluster.Loads[i % 2 * 2].Begin(cluster.Now);
        }

        var tries = 0;
        for (var end = cluster.Now + 10_000; cluster.Now < end; cluster.Now += 10)
        {
            var picked = cluster.Pick();
            if (picked == 1)
            {
                tries++;
                WaitInVain(1);
                continue;
            }

            cluster.Loads[picked].Begin(cluster.Now);
            cluster.Loads[picked].RecordResponse(2, cluster.Now);
            cluster.Loads[picked].End();
        }

        Assert.Equal(2, tries);
        cluster.Now += 16_000;
        Assert.InRange(cluster.Simulate(3000, _ => 2)[1], 500, 3000);

        void WaitInVain(int requests)
        {
            for (var i = 0; i < requests; i++)
            {
                cluster.Loads[1].Begin(cluster.Now);
            }

            cluster.Now += 1000;
            for (var i = 0; i < requests; i++)
            {
                cluster.Loads[1].Health.Responses.OnCanceled(cluster.Now);
                cluster.Loads[1].End();
            }
        }
    }

    [Fact]
    public void Pick_WhenACallerCancels_KeepsTheEndpoint()
    {
        var cluster = Of(1, 1);
        cluster.Simulate(200, _ => 2);
        for (var i = 0; i < 3; i++)
        {
            cluster.Loads[1].Begin(cluster.Now);
            cluster.Loads[1].Health.Responses.OnCanceled(cluster.Now);
            cluster.Loads[1].End();
        }

        Assert.InRange(cluster.Simulate(1000, _ => 2)[1], 450, 550);
    }

    [Fact]
    public void Pick_WhenLongPollsWaitOnAnEndpoint_StillGivesItItsShareOfTheRest()
    {
        var cluster = Of(1, 1);
        cluster.Simulate(200, _ => 20);
        cluster.Loads[0].Begin(cluster.Now);
        cluster.Now += 60_000;

        var picks = cluster.Simulate(10_000, _ => 20, concurrency: 8);

        Assert.InRange(picks[0], 3000, 5500);
    }

    [Fact]
    public void Pick_AfterOneSlowAnswer_KeepsTheEndpoint()
    {
        var cluster = Of(1, 1);
        cluster.Simulate(40, _ => 2);
        cluster.Loads[0].Begin(cluster.Now);
        cluster.Loads[0].RecordResponse(900, cluster.Now);
        cluster.Loads[0].End();

        var picks = cluster.Simulate(100, _ => 2);

        Assert.InRange(picks[0], 40, 60);
    }

    [Fact]
    public void Pick_WithANewcomer_GivesItTrafficAtOnce()
    {
        var cluster = Of(1, 1, 1);
        cluster.Loads[2].Health.OnConnectFailed(long.MaxValue / 2, 0);
        cluster.Simulate(500, _ => 2);
        cluster.Loads[2].Health.OnConnected();
        cluster.Loads[2].Pass = cluster.Loads[0].Pass;

        var picks = cluster.Simulate(300, _ => 2);

        Assert.InRange(picks[2], 60, 150);
    }

    [Fact]
    public void Pick_WithPendingRequests_PrefersTheLessBusy()
    {
        var cluster = Of(1, 1);
        cluster.Simulate(40, _ => 2);
        for (var i = 0; i < 3; i++)
        {
            cluster.Loads[0].Begin(cluster.Now);
        }

        Assert.Equal(1, cluster.Pick());
    }

    [Fact]
    public void Pick_WhenAConnectionWasRefused_PassesOverTheEndpointForAWhile()
    {
        var cluster = Of(1, 1, 1);
        cluster.Loads[1].Health.OnConnectFailed(cluster.Now, 1);

        var during = Enumerable.Range(0, 50).Select(_ => cluster.Pick()).ToList();
        cluster.Now += 200;
        var later = Enumerable.Range(0, 50).Select(_ => cluster.Pick()).ToList();

        Assert.DoesNotContain(1, during);
        Assert.Contains(1, later);
    }

    [Fact]
    public void Pick_WithTriedEndpoints_NeverRepeatsOne()
    {
        var cluster = Of(1, 2, 3);

        for (var i = 0; i < 100; i++)
        {
            Assert.Equal(1, cluster.Pick(null, cluster.Loads[0], cluster.Loads[2]));
        }

        Assert.Equal(-1, cluster.Pick(null, cluster.Loads));
    }

    private static Trial Of(params int[] weights) => new(Balancing.Default, weights);
}
