using System.Text.Json;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>What every view says of calls that fail for no known cause, and of calls that only look as if they did.</summary>
public sealed class FailingCallTests : GuardedServer
{
    private static readonly Dictionary<string, EdgeReport> Traffic = new()
    {
        ["overload"] = Left(230, late: 0),
        ["firewall"] = Flagged("UF", 250),
        ["a tenth time out"] = Flagged("UT", 25),
        ["TCP firewall"] = new(Flagged("UF", 250)) { Protocol = Protocol.Tcp, Requests = 0, Connections = 250 },
        ["app errors"] = Calls(errors: 100),
        ["hedges"] = Left(20, late: 0),
        ["hedges for every call"] = Left(125, late: 0),
        ["a few resets"] = Flagged("UC", 5),
        ["long polls"] = new(Calls()) { Outcomes = new() { Overdue = 250, Unanswered = 250, Late = 250 } },
        ["long polls that clients end"] = Left(250, late: 250),
        ["streams that clients end"] = new(Calls()) { Flags = { ["DC"] = 250 }, Outcomes = new() { Unfinished = 250 } },
        ["idle WebSockets"] = new(Flagged("UT", 250)) { Outcomes = new() { IdleTimeouts = 250 } },
        ["TCP resets"] = new(Flagged("UC", 250)) { Protocol = Protocol.Tcp, Requests = 0, Connections = 250 },
        ["denials"] = new(Calls(denied: 250)) { Flags = { ["INT"] = 250 } },
        ["rate limits"] = new(Calls()) { ClientErrors = 250, Flags = { ["RL"] = 250 } },
        ["injected faults"] = Flagged("FI", 250),
    };

    [Theory]
    [InlineData("overload", "error web => api: .* got no response before their caller gave up")]
    [InlineData("firewall",
        "error web => api: .*1000 of 1000 calls from web to api failed in the mesh, because the proxies cannot connect")]
    [InlineData("a tenth time out", "error .* do not come in time")]
    [InlineData("TCP firewall", "error .* cannot connect")]
    [InlineData("app errors", "warning .* from the app of api, not from a proxy")]
    [InlineData("hedges for every call", "warning .* gave up")]
    [InlineData("hedges", "ok$")]
    [InlineData("a few resets", "ok$")]
    [InlineData("long polls", "ok$")]
    [InlineData("long polls that clients end", "ok$")]
    [InlineData("streams that clients end", "ok$")]
    [InlineData("idle WebSockets", "ok$")]
    [InlineData("TCP resets", "ok$")]
    [InlineData("denials", "ok$")]
    [InlineData("rate limits", "ok$")]
    [InlineData("injected faults", "ok$")]
    public async Task Calls_ForTwentySeconds_AreJudgedAlikeByCheckAndExplain(string traffic, string expected)
    {
        await PassAsync(20, Traffic[traffic]);

        Assert.Matches($"^{expected}", await CheckAsync());
        var step = (await MustAsync("GET /v1/mesh/explain?source=web&destination=api")).GetProperty("Steps").EnumerateArray().Last();
        Assert.Equal(expected.StartsWith("error", StringComparison.Ordinal), step.Text("Status") == "error");
    }

    [Fact]
    public async Task Failures_InABurst_OrThatHaveEnded_RaiseNothing()
    {
        await PassAsync(10, Traffic["firewall"]);
        Assert.Equal("ok", await CheckAsync());

        await PassAsync(30, Traffic["firewall"]);
        await PassAsync(10, Calls());
        Assert.Equal("ok", await CheckAsync());
    }

    [Fact]
    public async Task Failures_OfOneProxyAmongMany_AreAnError()
    {
        await PassAsync(20, Calls(count: 10_000), new(Flagged("UF", 20)) { Requests = 20, Subset = "v1" });

        Assert.StartsWith("error", await CheckAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task PatientCallers_OfAServiceThatUsedToBePrompt_AreAnError()
    {
        await PassAsync(70, Calls());

        await PassAsync(20, Traffic["long polls that clients end"]);

        Assert.StartsWith("error", await CheckAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LongPolls_ThatBeginAfterPromptCalls_AndAreOftenAnswered_AreNoError()
    {
        await PassAsync(70, Calls());

        await PassAsync(20, Left(170, late: 170));

        Assert.Matches("^warning .* most of them after 20 s or more", await CheckAsync());
    }

    [Fact]
    public async Task AbandonedCalls_ThatTheDestinationSees_AreBlamedOnItsApp_AndLowerOnlyTheNewRate()
    {
        await PassAsync(20, Traffic["overload"], new(Traffic["overload"]) { Inbound = true });

        Assert.Contains("They reach the app", await CheckAsync(), StringComparison.Ordinal);
        var stats = (await MustAsync("GET /v1/mesh/traffic/edges")).GetProperty("Edges")[0].GetProperty("Stats");
        Assert.Equal((1, 0.08, 920), (Number(stats, "SuccessRate"), Number(stats, "CompletionRate"), Number(stats, "Abandoned")));
    }

    [Fact]
    public async Task Attempts_ThatFailAtOneInstanceAndAreRetried_RaiseNothing()
    {
        await PassAsync(20, Calls(), new(Flagged("UF", 250)) { Inbound = true });

        Assert.Equal("ok", await CheckAsync());
    }

    [Fact]
    public async Task Failures_AreHiddenFromATokenThatMayReadOnlyOneEnd()
    {
        await PassAsync(20, Traffic["firewall"]);

        var reply = await SendAsync("GET /v1/mesh/check", token: await Acl.TokenAsync("""service "api" { policy = "read" }"""));

        Assert.DoesNotContain("web", reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Guard_AfterAnOutageThatHasEnded_DoesNotLearnFromIt()
    {
        await PassAsync(60, Calls());
        await PassAsync(45, Calls(errors: 250));
        await PassAsync(90, Calls());
        await GuardAsync(Router);

        await PassAsync(70, Calls(errors: 62));

        Assert.True(Current.IsRestored, $"{Current.Status}");
    }

    [Fact]
    public async Task Guard_OfAServiceThatKeepsFailingInBursts_StillExpectsThem()
    {
        await PassInBurstsAsync(rounds: 6);
        await GuardAsync(Router);

        await PassInBurstsAsync(rounds: 4);

        Assert.False(Current.IsRestored);

        async Task PassInBurstsAsync(int rounds)
        {
            for (var i = 0; i < rounds; i++)
            {
                await PassAsync(5, Calls(errors: 50));
                await PassAsync(15, Calls());
            }
        }
    }

    private static EdgeReport Flagged(string flag, ulong count) => new(Calls(errors: count)) { Flags = { [flag] = count } };

    private static EdgeReport Left(ulong count, ulong late) => new(Reports.Sent("web", "api", 250))
    {
        Flags = { ["DC"] = count },
        Outcomes = new() { Unanswered = count, Abandoned = count, AbandonedLate = late },
    };

    private static double Number(JsonElement stats, string name) => stats.GetProperty(name).GetDouble();

    private async Task<string> CheckAsync() => CheckText.Of(await MustAsync("GET /v1/mesh/check"), "calls");
}
