using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class DeploymentTests : DeployedServer
{
    [Fact]
    public async Task GoodVersion_IsHeldForItsTrial_AndThenReleased()
    {
        await StartTrialAsync("b");
        var configIndex = View.Config.Resolver("api")!.ModifyIndex;

        await PassAsync(55, ToOld(), ToHeld());
        Assert.Equal(("trial", true), (await StateOfAsync("b"), IsHeld("b")));
        await PassAsync(10, ToOld(), ToHeld());

        Assert.Equal(("released", false, RolloutStatus.Passed), (await StateOfAsync("b"), IsHeld("b"), Latest.Status));
        Assert.Equal(configIndex, View.Config.Resolver("api")!.ModifyIndex);
    }

    [Fact]
    public async Task BadVersion_IsRejected_AndStaysSoThroughScalingAndARestart()
    {
        await StartTrialAsync("b");

        await PassAsync(20, ToOld(), ToHeld(errors: 6));
        var report = await MustAsync($"GET /v1/mesh/rollout/{Latest.Id}");
        await DeployAsync("b", node: "b2");
        await RemoveAsync("b");
        await RestartAsync();
        await PassAsync(120, ToOld());

        Assert.Equal(("rejected", true, RolloutStatus.Reverted), (await StateOfAsync("b"), IsHeld("b2"), Latest.Status));
        Assert.Matches(
            "^Of the calls to api subset v1 version b, 20% .* failed, against 0% .* on the other instances.$",
            report.GetProperty("Evidence")[0].GetProperty("Message").GetString());
    }

    [Fact]
    public async Task Failures_ThatBothVersionsHave_AreNoRegression()
    {
        await PassAsync(60, ToOld(errors: 24));
        await DeployAsync("b");

        await PassAsync(75, ToOld(errors: 24), ToHeld(errors: 6));

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Theory]
    [InlineData(25, RolloutStatus.Passed)]
    [InlineData(120, RolloutStatus.Reverted)]
    public async Task Slowness_CountsOnlyAfterTheWarmUp(int slowSeconds, RolloutStatus status)
    {
        await StartTrialAsync("b");
        var slow = ToHeld();
        slow.Latency.Clear();
        slow.Latency.Add([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30]);

        await PassAsync(slowSeconds, ToOld(), slow);
        await PassAsync(60, ToOld(), ToHeld());

        Assert.Equal(status, Latest.Status);
    }

    [Fact]
    public async Task ServiceWithoutCalls_IsReleasedAsNotJudged()
    {
        await DeployAsync("b");

        await PassAsync(75);

        Assert.Equal(("released", RolloutStatus.Inconclusive, false), (await StateOfAsync("b"), Latest.Status, IsHeld("b")));
        Assert.StartsWith("b was released, but not judged. Too little traffic", Latest.Reason);
    }

    [Fact]
    public async Task QuietVersion_WhoseFewCallsAllFail_StaysHeld()
    {
        await StartTrialAsync("b");

        await PassAsync(10, ToOld(), ToHeld(errors: 2, count: 2));
        await PassAsync(130, ToOld());

        Assert.Equal(("rejected", RolloutStatus.Inconclusive), (await StateOfAsync("b"), Latest.Status));
    }

    [Fact]
    public async Task GoodVersion_IsNotBlamedForFailuresOfTheOldOne()
    {
        await StartTrialAsync("b");

        await PassAsync(75, ToOld(errors: 110), ToHeld());

        Assert.Equal(RolloutStatus.Passed, Latest.Status);
    }

    [Fact]
    public async Task RejectedVersion_KeepsItsEvidence_WhenItIsAborted()
    {
        await StartTrialAsync("b");
        await PassAsync(20, ToOld(), ToHeld(errors: 30));

        await MustAsync("POST /v1/mesh/versions?service=api&version=b&action=abort");

        Assert.Equal(RolloutStatus.Reverted, Latest.Status);
    }

    [Fact]
    public async Task Version_ThatHasServed_IsNotTriedAgainAfterARollback()
    {
        await DeployAsync("a", output: "");
        await StartTrialAsync("b");
        await PassAsync(70, ToOld(), ToHeld());
        await RemoveAsync("a");
        var lastRollout = Latest.Id;
        Assert.Equal("released", await StateOfAsync("a"));

        await DeployAsync("a");
        await PassAsync(5);

        Assert.Equal((false, lastRollout), (IsHeld("a"), Latest.Id));
    }

    [Fact]
    public async Task SecondRelease_EndsTheFirstTrial()
    {
        await StartTrialAsync("b");
        var first = Latest.Id;

        await DeployAsync("c");
        await PassAsync(10, ToOld());

        Assert.Equal(RolloutStatus.Superseded, View.Rollouts.Find(first)!.Status);
        Assert.Equal(("waiting", "trial"), (await StateOfAsync("b"), await StateOfAsync("c")));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("service \"api\" { policy = \"read\" } node_prefix \"\" { policy = \"write\" } mesh = \"write\"", false)]
    [InlineData("service \"web\" { policy = \"write\" }", false)]
    [InlineData("service \"api\" { policy = \"write\" }", true)]
    public async Task Version_IsDecidedOnlyByWhoMayWriteItsService(string rules, bool mayDecide)
    {
        await StartTrialAsync("b");
        var token = await Acl.TokenAsync(rules);

        string[] responses =
        [
            await SendAsync($"POST /v1/mesh/rollout/{Latest.Id}?action=abort", token: token),
            await SendAsync("POST /v1/mesh/versions?service=api&version=b&action=retry", token: token),
            await SendAsync("POST /v1/mesh/versions?service=api&version=b&action=promote", token: token),
            await SendAsync("PUT /v1/catalog/deregister", "{'Node':'b','CheckID':'ready'}", token),
        ];
        await PassAsync(5, ToOld());

        Assert.All(responses, response => Assert.StartsWith(mayDecide ? "200" : "403", response));
        Assert.Equal(mayDecide ? "released" : "trial", await StateOfAsync("b"));
    }

    [Fact]
    public async Task Version_IsHiddenFromWhoMayNotReadItsService()
    {
        await StartTrialAsync("b");
        var token = await Acl.TokenAsync("service \"web\" { policy = \"write\" }");

        Assert.Equal("200 []", (await SendAsync("GET /v1/mesh/versions?ns=*", token: token)).Trim());
        Assert.Equal("200 []", (await SendAsync("GET /v1/mesh/rollouts?ns=*", token: token)).Trim());
        Assert.Matches("^403 (?!.*api)", await SendAsync($"GET /v1/mesh/rollout/{Latest.Id}", token: token));
    }
}
