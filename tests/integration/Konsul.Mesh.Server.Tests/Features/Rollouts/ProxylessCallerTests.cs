using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Rollouts whose caller, web, is proxyless.</summary>
public sealed class ProxylessCallerTests : GuardedServer
{
    [Theory]
    [InlineData(CountedBy.Library, true)]
    [InlineData(CountedBy.Library, false)]
    [InlineData(CountedBy.LibraryAndDestination, true)]
    [InlineData(CountedBy.LibraryAndDestination, false)]
    public async Task Canary_IsJudgedByTheLibrarysSubsets(CountedBy countedBy, bool fails)
    {
        await PassAsync(10, Traffic(weight: 0));
        await StartAsync("'Duration':'20s','Canary':{'Service':'api','Canary':'v2','Steps':[10,50]}");

        for (var i = 0; i < 20 && Current is { IsRunning: true, Canary.Weight: var weight }; i++)
            await PassAsync(5, Traffic(weight));

        Assert.Equal(fails ? (RolloutStatus.Reverted, 10) : (RolloutStatus.Promoted, 100), (Current.Status, Current.Canary!.Weight));

        EdgeReport[] Traffic(int weight)
        {
            var canary = 10 * (ulong)weight;
            var errors = fails ? canary : 0;
            EdgeReport[] counted = [Counted(countedBy, 1000 - canary, 0, "v1"), Counted(countedBy, canary, errors, "v2")];
            return countedBy == CountedBy.Library ? counted : [.. counted, Received(1000, errors)];
        }
    }

    [Fact]
    public async Task Guard_BothEndsReport_CountsEachCallOnce()
    {
        EdgeReport[] traffic = [Counted(CountedBy.LibraryAndDestination, 250, 0), Received(250, 0)];
        await PassAsync(20, traffic);
        await GuardAsync(Router);

        await PassAsync(5, Counted(CountedBy.LibraryAndDestination, 250, 250), Received(250, 250));

        Assert.Equal(RolloutStatus.Reverted, Current.Status);
        Assert.Contains("(250 of 250) failed, against 0% (0 of 1000)", await SendAsync($"GET /v1/mesh/rollout/{Current.Id}"));
    }

    [Fact]
    public async Task Guard_OnlyTheDestinationSeesCallsSlowDown_Reverts()
    {
        var counted = Counted(CountedBy.LibraryAndDestination, 250, 0);
        var slow = new EdgeReport(Reports.Received("web", "api", 250)) { Latency = { new ulong[10], 250 } };
        await PassAsync(20, counted, Received(250, 0));
        await GuardAsync(Router);

        await PassAsync(30, counted, slow);

        Assert.Equal(RolloutStatus.Reverted, Current.Status);
        Assert.Equal("latency", Current.Evidence[0].Metric);
    }

    [Fact]
    public async Task Guard_PredictedDenialThatTheLibraryCountsAsErrors_IsNoRegression()
    {
        const string Job = "{'Name':'job','Action':'allow'}";
        await WriteAsync(Intentions($"{Job},{{'Name':'web','Action':'allow'}}"));
        await PassAsync(20, Calls(from: "job"), Counted(CountedBy.Library, 250, 0));
        await GuardAsync(Intentions(Job + ",{'Name':'web','Permissions':[{'Action':'allow','HTTP':{'PathPrefix':'/other'}}]}"));

        await PassAsync(70, Calls(from: "job"), Counted(CountedBy.Library, 250, 250));

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    private static EdgeReport Counted(CountedBy countedBy, ulong requests, ulong errors, string subset = "") =>
        new(Reports.Sent("web", "api", requests)) { Errors = errors, Subset = subset, CountedBy = countedBy };

    private static EdgeReport Received(ulong requests, ulong errors) => new(Calls(count: requests, errors: errors)) { Inbound = true };
}
