using System.Text;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class CutConnectionTests : DeployedServer
{
    [Fact]
    public async Task Version_ThatCutsItsFewWebSocketsAmongManyRequests_IsRejected()
    {
        await StartTrialAsync("b");

        await PassAsync(45, With(ToOld(), relayed: 4), With(ToHeld(count: 1000), relayed: 1, cut: 1));

        Assert.Equal((RolloutStatus.Reverted, "cut"), (Latest.Status, Latest.Evidence[0].Metric));
    }

    [Fact]
    public async Task Protocol_ThatAlwaysEndsWithAReset_IsNoRegression()
    {
        await PassAsync(60, With(ToOld(), relayed: 40, cut: 40));
        await DeployAsync("b");

        await PassAsync(75, With(ToOld(), relayed: 40, cut: 40), With(ToHeld(), relayed: 10, cut: 10));

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Fact]
    public async Task Change_AfterWhichConnectionsAreCut_IsReverted()
    {
        await PassAsync(60, With(Calls(), relayed: 10));
        await GuardAsync(Router);

        await PassAsync(20, With(Calls(), relayed: 10, cut: 10));

        Assert.Equal((RolloutStatus.Reverted, "cut"), (Current.Status, Current.Evidence[0].Metric));
    }

    [Fact]
    public async Task Change_DuringWhichAnInstanceCrashes_IsNotReverted()
    {
        await PassAsync(60, With(Calls(), relayed: 10));
        await GuardAsync(Router);

        await PassAsync(20, With(Calls(), relayed: 10));
        await PassAsync(5, With(Calls(), relayed: 10, cut: 200));
        await PassAsync(120, With(Calls(), relayed: 10));

        Assert.False(Current.IsRestored);
    }

    [Fact]
    public async Task Change_DuringWhichEarlierConnectionsAreCut_Passes()
    {
        await PassAsync(60, With(Calls(), relayed: 10));
        await GuardAsync(Router);

        await PassAsync(20, With(Calls(), relayed: 0, cut: 30));
        await PassAsync(120, With(Calls(), relayed: 10));

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    [Fact]
    public async Task Baseline_OfProxiesThatReportNoCuts_IsNotCompared()
    {
        await PassAsync(60, Calls());
        await GuardAsync(Router);

        await PassAsync(120, With(Calls(), relayed: 10, cut: 10));

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    [Fact]
    public void StoredOutcomes_WithoutRelayedConnections_HaveOnlyTheMembersOfEarlierReleases()
    {
        Assert.Contains("\"Unexamined\":0}", Stored(new(Retried: 1)), StringComparison.Ordinal);
        Assert.Contains("\"Unexamined\":0,\"Relayed\":2,\"Cut\":1}", Stored(new(Relayed: 2, Cut: 1)), StringComparison.Ordinal);

        static string Stored(CallOutcomes outcomes)
        {
            var counts = new CallCounts(2, 0, 0, 0, []) { Outcomes = outcomes };
            var rollout = new Rollout { Id = "a", Stamp = new(), Entries = [], Baselines = [new(new("dc1", 0), counts, counts, [], 5)] };
            return Encoding.UTF8.GetString(CommandCodec.Encode(new SetDeployment { Rollout = rollout }));
        }
    }

    private static EdgeReport With(EdgeReport edge, ulong relayed, ulong cut = 0) =>
        new(edge) { Outcomes = new() { Relayed = relayed, Cut = cut } };
}
