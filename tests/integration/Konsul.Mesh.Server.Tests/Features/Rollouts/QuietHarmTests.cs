using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Harm that leaves no error in a report, and calls that cannot be seen.</summary>
public sealed class QuietHarmTests : GuardedServer
{
    private const string Canary = "'Duration':'20s','Canary':{'Service':'api','Canary':'v2','Steps':[50]}";

    private static readonly Dictionary<string, EdgeReport> Harmed = new()
    {
        ["unanswered"] = new(Calls(count: 200)) { Outcomes = new() { Overdue = 50, Unanswered = 50 } },
        ["unfinished"] = new(Calls(count: 200)) { Outcomes = new() { Overdue = 50, Unfinished = 50 } },
        ["retries"] = new(Calls()) { Outcomes = new() { Retried = 60 } },
        ["redirects"] = new(Calls()) { Outcomes = new() { Redirects = 250 } },
    };

    public static TheoryData<string> Metrics => [.. Harmed.Keys];

    [Theory]
    [MemberData(nameof(Metrics))]
    public async Task Guard_CallsGetWorseWithoutErrors_Reverts(string metric)
    {
        await PassAsync(20, Calls());
        await GuardAsync(Router);

        await PassAsync(20, Harmed[metric]);

        Assert.Equal((RolloutStatus.Reverted, metric), (Current.Status, Current.Evidence[0].Metric));
    }

    [Theory]
    [MemberData(nameof(Metrics))]
    public async Task Canary_CallsAreWorseWithoutErrors_RevertsInTheFirstStep(string metric)
    {
        await StartAsync(Canary);

        // Slowness counts only after the warm-up.
        await PassAsync(metric == "unfinished" ? 50 : 20, In("v1", Calls()), In("v2", Harmed[metric]));

        Assert.Equal((RolloutStatus.Reverted, metric, 0), (Current.Status, Current.Evidence[0].Metric, Current.Canary!.Step));
    }

    [Theory]
    [MemberData(nameof(Metrics))]
    public async Task Guard_CallsAreAsBefore_PassesAfterARestartOfTheServers(string metric)
    {
        await PassAsync(20, Harmed[metric]);
        await GuardAsync(Router);
        await RestartAsync();

        await PassAsync(70, Harmed[metric]);

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    [Theory]
    [InlineData(false, 0, false)]
    [InlineData(false, 100, false)]
    [InlineData(true, 100, true)]
    public async Task Canary_LongCallsEnd_CountOnlyIfTheyBeganInTheStep(bool beganInTheStep, uint errors, bool reverts)
    {
        var calls = new EdgeReport(Calls()) { Outcomes = new() { Overdue = beganInTheStep ? 100UL : 0 } };
        var withLate = new EdgeReport(calls) { Requests = 350, Errors = errors, Latency = { new ulong[17], 100 } };
        withLate.Outcomes.MergeFrom(new OutcomeReport { Late = 100, LateErrors = errors });
        await StartAsync(Canary);

        await PassAsync(20, In("v1", calls), In("v2", withLate));

        Assert.Equal(reverts, Current.IsRestored);
    }

    [Fact]
    public async Task Canary_ASmallRouteGets404_RevertsInTheFirstStep()
    {
        await StartAsync(Canary);

        await PassAsync(20, In("v1", Calls()), In("v2", new(Calls()) { ClientErrors = 17 }));

        Assert.Equal((RolloutStatus.Reverted, "client-errors", 0), (Current.Status, Current.Evidence[0].Metric, Current.Canary!.Step));
    }

    [Theory]
    [InlineData(60, 0)]
    [InlineData(0, 60)]
    public async Task Guard_AddsRetriesThatSaveFailingCalls_Passes(uint errors, uint clientErrors)
    {
        await PassAsync(20, new EdgeReport(Calls(errors: errors)) { ClientErrors = clientErrors });
        await GuardAsync(Router);

        await PassAsync(65, Harmed["retries"]);

        Assert.Equal(RolloutStatus.Passed, Current.Status);
    }

    [Theory]
    [InlineData(0, RolloutStatus.Inconclusive)]
    [InlineData(30, RolloutStatus.Passed)]
    public async Task Guard_ASmallCallerStops_IsInconclusiveUnlessItPausedBefore(int pause, RolloutStatus status)
    {
        await WriteAsync(Intentions("{'Name':'*','Action':'allow'}"));
        await PassAsync(20, Calls(), Calls("job", count: 20));
        await PassAsync(pause, Calls());
        await PassAsync(20, Calls(), Calls("job", count: 20));
        await GuardAsync(Router);

        await PassAsync(65, Calls());

        Assert.Equal(status, Current.Status);
        Assert.DoesNotContain("job", Current.Reason);
    }

    [Fact]
    public async Task Guard_MeshWideChangeHarmsOneSmallCaller_Reverts()
    {
        await WriteAsync(Intentions("{'Name':'*','Action':'allow'}"));
        await PassAsync(20, Calls(count: 5000), Calls("job", count: 20));
        await GuardAsync("{'Kind':'mesh'}");

        await PassAsync(10, Calls(count: 5000), Calls("job", count: 20, errors: 20));

        Assert.Equal((RolloutStatus.Reverted, "job"), (Current.Status, Current.Evidence[0].Group.Source));
    }

    [Fact]
    public async Task Canary_HarmsOnlyAPeer_IsRevertedWithTheDefaultSubset()
    {
        await WriteAsync(Intentions("{'Name':'web','Action':'allow'},{'Name':'shop','Peer':'west','Action':'allow'}"));
        var peer = new EdgeReport(Calls("shop@west", count: 20)) { Inbound = true };
        await PassAsync(20, In("v1", Calls()), peer);
        await StartAsync(Canary);
        await PassAsync(25, In("v1", Calls()), In("v2", Calls()), peer);
        Assert.Equal("v2", View.Config.Resolver("api")!.DefaultSubset);

        await PassAsync(20, In("v2", Calls()), new(peer) { Errors = 20 });

        Assert.Equal((RolloutStatus.Reverted, "v1"), (Current.Status, View.Config.Resolver("api")!.DefaultSubset));
        Assert.Null(View.Config.Splitter("api"));
    }

    [Fact]
    public async Task Canary_CallsBetweenProxylessAppsPileUp_Reverts()
    {
        await StartAsync(Canary);

        for (var waiting = 50UL; waiting <= 500; waiting += 50)
            await PassAsync(5, In("v1", Load(250, open: 1)), In("v2", Load(200, waiting)));

        Assert.Equal((RolloutStatus.Reverted, "unfinished"), (Current.Status, Current.Evidence[0].Metric));

        static EdgeReport Load(ulong ended, ulong open) =>
            new(Reports.Sent("web", "api", ended)) { Protocol = Protocol.Grpc, Open = open, CountedBy = CountedBy.Library };
    }

    [Theory]
    [InlineData(0, RolloutStatus.Reverted)]
    [InlineData(20, RolloutStatus.Passed)]
    public async Task Guard_AGatewaysRequestsMatchNoHost_RevertsUnlessTheyDidBefore(uint before, RolloutStatus status)
    {
        var sequence = 0UL;
        await PassWithUnroutedAsync(20, before);
        await GuardAsync(
            "{'Kind':'ingress-gateway','Name':'edge','Listeners':[{'Port':80,'Protocol':'http','Services':[{'Name':'api'}]}]}");

        await PassWithUnroutedAsync(65, 20);

        Assert.Equal(status, Current.Status);
        Assert.Equal(status == RolloutStatus.Reverted, Current.Evidence[0].Metric == "unrouted");
        Assert.Equal(1, (await MustAsync("GET /v1/mesh/traffic/edges")).GetProperty("Edges").GetArrayLength());
        Assert.Equal(2, (await MustAsync("GET /v1/mesh/traffic/map")).GetProperty("Nodes").GetArrayLength());

        async Task PassWithUnroutedAsync(int seconds, uint unrouted)
        {
            for (var passed = 0; passed < seconds; passed += 5)
            {
                await PassAsync(5, Calls("edge"));
                var interval = new TrafficInterval { Run = 2, Sequence = ++sequence, DurationMs = 5000, Unrouted = unrouted };
                Acl.Server.Server.Traffic.Record("node-2", "edge", "edge", new() { Intervals = { interval } });
            }
        }
    }

    [Fact]
    public async Task Outcomes_DoNotShowAsFlagsOfAnEdge()
    {
        await PassAsync(5, new EdgeReport(Harmed["unanswered"]) { Flags = { ["DC"] = 3 } });

        Assert.Contains("\"Flags\":{\"DC\":3}", await SendAsync("GET /v1/mesh/traffic/edges"));
    }

    private static EdgeReport In(string subset, EdgeReport calls) => new(calls) { Subset = subset };
}
