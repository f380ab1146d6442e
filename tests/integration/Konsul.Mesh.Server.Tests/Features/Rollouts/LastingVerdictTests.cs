using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Only a person or a passed trial ends a rejection.</summary>
public sealed class LastingVerdictTests : DeployedServer
{
    private const string Retry = "POST /v1/mesh/versions?service=api&version=b&action=retry";

    [Theory]
    [InlineData(LivenessChecks.NoHeartbeat, false)]
    [InlineData(NotReady, true)]
    [InlineData(null, true)]
    public async Task Rejection_OutlastsTheAbsenceOfTheOldInstance(string? oldOutput, bool isLastResort)
    {
        await RunOnlyVersionAAsync();
        await RejectAsync("b");

        await (oldOutput is null ? RemoveAsync("a") : DeployAsync("a", oldOutput));
        await PassAsync(300);
        var away = await VersionAsync("b");
        await DeployAsync("a", output: "");
        await PassAsync(5);
        var back = await VersionAsync("b");

        Assert.Equal(("rejected", isLastResort), (away.GetProperty("State").GetString(), away.GetProperty("LastResort").GetBoolean()));
        Assert.Equal(("rejected", false), (back.GetProperty("State").GetString(), back.GetProperty("LastResort").GetBoolean()));
        Assert.True(IsHeld("b"));
    }

    [Fact]
    public async Task RejectedVersion_BesideASilentInstance_IsTheLastResortWhileCallersUseIt()
    {
        await RunOnlyVersionAAsync();
        await RejectAsync("b");
        await DeployAsync("a", LivenessChecks.NoHeartbeat);

        await PassAsync(30, ToOld());
        Assert.False((await VersionAsync("b")).GetProperty("LastResort").GetBoolean());
        await PassAsync(10, ToHeld());
        Assert.True((await VersionAsync("b")).GetProperty("LastResort").GetBoolean());
        Assert.Contains("serves as the last resort", await SendAsync("GET /v1/mesh/check"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rejection_OutlastsTheVersionsInstances()
    {
        await RejectAsync("b");

        await RemoveAsync("b");
        await PassAsync(60, ToOld());
        Assert.Equal("rejected", await StateOfAsync("b"));
        await StartTrialAsync("b");

        Assert.Equal(("rejected", RolloutStatus.Reverted), (await StateOfAsync("b"), Latest.Status));
    }

    [Fact]
    public async Task RejectedVersion_IsNotReleasedByAnInstanceWithoutAHold()
    {
        await RejectAsync("b");

        await DeployAsync("b", output: "", node: "b2");
        await StartTrialAsync("c");

        Assert.Equal(("rejected", "trial"), (await StateOfAsync("b"), await StateOfAsync("c")));
    }

    [Fact]
    public async Task RejectedVersion_IsFoundByClientsOfTheCatalog_OnlyWhileNothingElseServes()
    {
        await RunOnlyVersionAAsync();
        await RejectAsync("b");
        var query = (await MustAsync("POST /v1/query", "{'Service':{'Service':'api'}}")).GetProperty("ID").GetString();

        await AssertFoundAsync("a");
        Assert.Empty(NodesOf(await MustAsync("GET /v1/health/service/api?passing&filter=Node.Node%3D%3Db")));
        await DeployAsync("a", NotReady);
        await AssertFoundAsync("b");
        await DeployAsync("a", LivenessChecks.NoHeartbeat);
        Assert.Equal(["a", "b"], NodesOf(await MustAsync("GET /v1/health/service/api?passing")));
        await DeployAsync("a", NotReady);
        await DeployAsync("c");
        await AssertFoundAsync("c");
        await DeployAsync("a", output: "");
        await AssertFoundAsync("a");

        async Task AssertFoundAsync(string node)
        {
            Assert.Equal([node], NodesOf(await MustAsync("GET /v1/health/service/api?passing")));
            Assert.Equal([node], NodesOf((await MustAsync($"GET /v1/query/{query}/execute")).GetProperty("Nodes")));
        }

        static IEnumerable<string?> NodesOf(JsonElement entries) =>
            entries.EnumerateArray().Select(entry => entry.GetProperty("Node").GetProperty("Node").GetString());
    }

    [Theory]
    [InlineData(30UL, 0UL, "released")]
    [InlineData(30UL, 30UL, "rejected")]
    [InlineData(1UL, 0UL, "rejected")]
    public async Task Retry_ReleasesAVersionOnlyIfItPasses(ulong calls, ulong errors, string state)
    {
        await RejectAsync("b");

        await MustAsync(Retry);
        Assert.Equal("trial", await StateOfAsync("b"));
        await PassAsync(130, ToOld(), ToHeld(errors, calls));

        Assert.Equal(state, await StateOfAsync("b"));
    }

    [Fact]
    public async Task Retry_OfTheLastResort_DoesNotCompareItWithItself()
    {
        await RunOnlyVersionAAsync();
        await RejectAsync("b");
        await RemoveAsync("a");
        await PassAsync(400, ToHeld(errors: 6));

        await MustAsync(Retry);
        await PassAsync(130, ToHeld(errors: 6));

        Assert.Equal("rejected", await StateOfAsync("b"));
    }

    [Fact]
    public async Task Retry_NeedsARejectedVersionWithAReadyInstance()
    {
        await StartTrialAsync("b");
        Assert.Matches("^409 .*not rejected", await SendAsync(Retry));
        await PassAsync(20, ToOld(), ToHeld(errors: 30));

        await DeployAsync("b", NotReady);
        Assert.Matches("^409 .*no ready instance", await SendAsync(Retry));
        await RemoveAsync("b");
        Assert.Matches("^409 .*no ready instance", await SendAsync(Retry));
    }

    [Fact]
    public async Task RejectedVersion_WithoutInstances_CanBePromoted()
    {
        await RejectAsync("b");
        await RemoveAsync("b");

        await MustAsync("POST /v1/mesh/versions?service=api&version=b&action=promote");

        Assert.Equal("released", await StateOfAsync("b"));
    }

    [Fact]
    public async Task UnjudgedVersion_StaysHeld_IfItsInstancesAskForThat()
    {
        await DeployAsync("b", meta: ",'konsul-guard-unjudged':'hold'");

        await PassAsync(75);

        Assert.Equal(("rejected", true), (await StateOfAsync("b"), IsHeld("b")));
        Assert.StartsWith("b could not be judged, and stays held. Too little traffic", Latest.Reason);
    }

    private async Task<JsonElement> VersionAsync(string version) =>
        (await MustAsync($"GET /v1/mesh/versions?service=api&version={version}"))[0];
}
