using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Warnings;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class CanaryTests : GuardedServer
{
    private const string Request = "'Duration':'20s','Canary':{'Service':'api','Canary':'v2','Steps':[10,50]}";

    private string Split => string.Join(' ', View.Config.Splitter("api")?.Splits.Select(s => $"{s.ServiceSubset}={s.Weight}") ?? []);

    [Theory]
    [InlineData(101, 0, RolloutStatus.Promoted, "v2=100")]
    [InlineData(101, 20, RolloutStatus.Promoted, "v2=100")]
    [InlineData(10, 0, RolloutStatus.Reverted, "")]
    [InlineData(100, 0, RolloutStatus.Reverted, "")]
    public async Task Canary_IsComparedWithTheStableSubset(int failsFrom, uint sharedErrorPercent, RolloutStatus status, string split)
    {
        await PassAsync(10, Subset("v1", 100, sharedErrorPercent));
        await StartAsync(Request);

        for (var i = 0; i < 20 && Current is { IsRunning: true, Canary.Weight: var weight }; i++)
            await PassAsync(
                5, Subset("v1", 100 - weight, sharedErrorPercent), Subset("v2", weight, weight >= failsFrom ? 100 : sharedErrorPercent));

        Assert.Equal((status, split), (Current.Status, Split));
        Assert.Equal(status == RolloutStatus.Promoted ? "v2" : "v1", View.Config.Resolver("api")!.DefaultSubset);
        Assert.Equal(
            new[] { 10, 50, 100 }.Where(weight => weight <= failsFrom).Select(weight => $"canary at {weight}%"),
            View.History.All.Where(r => r is { Kind: "service-splitter", Entry: not null }).Select(r => r.Stamp.Reason));
    }

    [Fact]
    public async Task Canary_GetsNoCalls_IsProlongedAndThenRestored()
    {
        await WriteAsync("{'Kind':'service-splitter','Name':'api','Splits':[{'Weight':100,'ServiceSubset':'v1'}]}");
        await StartAsync(Request);

        await PassAsync(100, Subset("v1", 100, 0));
        Assert.Equal("v1=90 v2=10", Split);
        await PassAsync(5);

        Assert.Equal((RolloutStatus.Inconclusive, "v1=100"), (Current.Status, Split));
    }

    [Fact]
    public async Task Canary_LosesItsInstanceInTheLastStep_IsNotPromotedOnTheCallsThatFailOver()
    {
        await PassAsync(10, Subset("v1", 100, 0));
        await StartAsync(Request);
        while (Current is { IsRunning: true, Canary.Weight: < 100 and var weight })
            await PassAsync(5, Subset("v1", 100 - weight, 0), Subset("v2", weight, 0));
        await PassAsync(10, Subset("v2", 100, 0));

        await MustAsync("PUT /v1/catalog/deregister", "{'Node':'v2'}");
        await PassAsync(100, Subset("v1", 100, 0));

        Assert.Equal((RolloutStatus.Inconclusive, "", "v1"), (Current.Status, Split, View.Config.Resolver("api")!.DefaultSubset));
        Assert.StartsWith("The subset v2 has no healthy instance", Current.Reason);
    }

    [Fact]
    public async Task Promote_OnRequest_ShiftsEverythingOnce()
    {
        await StartAsync(Request);

        await MustAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote");

        Assert.StartsWith("409", await SendAsync($"POST /v1/mesh/rollout/{Current.Id}?action=abort"));
        Assert.Equal((RolloutStatus.Promoted, "v2=100", "v2"), (Current.Status, Split, View.Config.Resolver("api")!.DefaultSubset));
    }

    [Fact]
    public async Task Promote_ExportedService_LeavesASplitterWithoutAWarning()
    {
        await WriteAsync("{'Kind':'exported-services','Name':'default','Services':[{'Name':'api','Consumers':[{'Peer':'west'}]}]}");
        await StartAsync(Request);
        Assert.NotEmpty(SettingWarnings.Of(View.Config.Splitter("api")!, View.Config));

        await MustAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote");

        Assert.Empty(SettingWarnings.Of(View.Config.Splitter("api")!, View.Config));
    }

    [Fact]
    public async Task Promote_ResolverThatKubernetesManages_IsLeftToIt()
    {
        await WriteAsync("""
            {'Kind':'service-resolver','Name':'api','DefaultSubset':'v1','Subsets':{'v1':{},'v2':{}},
             'Meta':{'konsul.io/resource':'ServiceResolver default/api'}}
            """);
        await StartAsync(Request);

        Assert.Contains("set its defaultSubset to v2", await SendAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote"));
        Assert.Equal("v1", View.Config.Resolver("api")!.DefaultSubset);
    }

    [Theory]
    [InlineData(83, 15, RolloutStatus.Reverted)]
    [InlineData(10, 105, RolloutStatus.Inconclusive)]
    public async Task Canary_BreaksBothSubsets_IsUndone(uint errorPercent, int seconds, RolloutStatus status)
    {
        await PassAsync(20, Subset("v1", 100, 0));
        await StartAsync(Request);

        await PassAsync(seconds, Subset("v1", 90, errorPercent), Subset("v2", 10, errorPercent));

        Assert.Equal((status, ""), (Current.Status, Split));
        Assert.EndsWith("against 0% (0 of 4000) before", Current.Evidence[0].Figures);
    }

    [Theory]
    [InlineData("abort", "v1", true)]
    [InlineData("abort", "v2", false)]
    [InlineData("promote", "v2", true)]
    public async Task End_TowardASubsetWithoutInstances_Warns(string action, string gone, bool warns)
    {
        await StartAsync(Request);
        await MustAsync("PUT /v1/catalog/deregister", $"{{'Node':'{gone}'}}");

        var reply = await Acl.MustAsync("POST", $"/v1/mesh/rollout/{Current.Id}?action={action}");

        var expected = warns ? $"Calls now go to the subset {gone} of api, which has no healthy instance in dc1" : null;
        Assert.Equal(expected, reply.Headers.GetValueOrDefault("X-Konsul-Warning"));
    }

    [Theory]
    [InlineData(Request, "200")]
    [InlineData("'Canary':{'Service':'api','Canary':'v2','Steps':[20]}", "409")]
    [InlineData("'Canary':{'Service':'api','Canary':'v3','Steps':[10,50]}", "409")]
    [InlineData($"'Entries':[{Router}]", "409")]
    public async Task Start_WithTheIdOfAPromotedCanary_IsARetryOnlyOfThatCanary(string members, string status)
    {
        await StartAsync(Request);
        await MustAsync($"POST /v1/mesh/rollout/{Current.Id}?action=promote");

        Assert.StartsWith(status, await SendAsync("POST /v1/mesh/rollouts", $"{{'ID':'{Current.Id}',{members}}}"));
    }

    private static EdgeReport Subset(string name, int weight, uint errorPercent) =>
        new(Calls(count: 10 * (ulong)weight, errors: (ulong)weight * errorPercent / 10)) { Subset = name };
}
