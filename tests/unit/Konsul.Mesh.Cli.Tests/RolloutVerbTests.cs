using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

public sealed class RolloutVerbTests
{
    private const string Regression = """{"Regressed":true,"Message":"Errors rose\u0007."}""";
    private const string Guard = "config apply FILE --guard";
    private const string Suffix = "-0000-4000-8000-000000000000";
    private const string Id = "db120000" + Suffix;
    private static readonly string[] Formats = ["table", "wide", "json", "yaml", "name"];

    [Fact]
    public async Task Guard_Reverted_ShowsPlanProgressAndEvidence()
    {
        using var cli = new ScriptedCli(Rollout(), Rollout(elapsed: 5), Rollout(elapsed: 11), Rollout("reverted"));

        var run = await cli.RunAsync(Guard + " --duration 1m --revert-inconclusive --revision-name v2");

        Assert.Equal("""
            create service-defaults/api
              + Protocol: "http"
            Predicted denial: job => api (recent calls: 3)
            Note: Noted\u001b[2J.

            """, run.Out);
        Assert.Equal($"""
            Watching rollout {Id}
              0s of 60s, 40 calls
              11s of 60s, 40 calls
            Rollout db120000 reverted: Because\u009b.
              regressed  Errors rose\u0007.
            Restored service-defaults/api.

            """, run.Error);
        var sent = JsonNode.Parse(cli.Requests[0].Body)!;
        Assert.Equal("1m true v2", $"{sent["Duration"]} {sent["RevertInconclusive"]} {sent["RevisionName"]}");
        Assert.Equal("http 0", $"{sent["Entries"]![0]!["Protocol"]} {sent["Cas"]!["service-defaults/api"]}");
    }

    [Theory]
    [InlineData("tcp", 70)]
    [InlineData("grpc", 7)]
    public async Task Apply_InASecondary_UsesThePrimarysIndexIfItHasTheSameContent(string protocol, int cas)
    {
        const string Copy = """[{"Kind":"service-defaults","Name":"api","Protocol":"tcp","ModifyIndex":7}]""";
        var history = $$"""[{"Entry":{"Kind":"service-defaults","Name":"api","Protocol":"{{protocol}}","ModifyIndex":70} }]""";
        using var guarded = new ScriptedCli(history, Rollout("passed")) { Defaults = Copy };
        using var plain = new ScriptedCli("false", history, "true") { Defaults = Copy };

        await Task.WhenAll(guarded.RunAsync(Guard), plain.RunAsync("config apply FILE"));

        Assert.Equal(cas, (int)JsonNode.Parse(guarded.Requests[1].Body)!["Cas"]!["service-defaults/api"]!);
        Assert.Equal($"PUT /v1/config?cas={cas}", plain.Requests.Last(r => r.Body.Length > 0).Line);
    }

    [Theory]
    [InlineData("running", true)]
    [InlineData("passed", false)]
    public async Task Apply_UnchangedEntry_IsWrittenIfARolloutCouldUndoIt(string status, bool isWritten)
    {
        const string Key = "\"Kind\":\"service-defaults\",\"Name\":\"api\"";
        using var cli = new ScriptedCli($$"""[{"Status":"{{status}}","Entries":[{ {{Key}} }]}]""", "true")
        {
            Defaults = $$"""[{ {{Key}},"Protocol":"http","ModifyIndex":7}]""",
        };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal((0, isWritten), (run.Code, cli.Requests.Exists(r => r.Line == "PUT /v1/config?cas=7")));
    }

    [Theory]
    [InlineData(0, "passed promoted unchanged planned")]
    [InlineData(1, "reverted superseded aborted failed unheard-of")]
    [InlineData(2, "inconclusive")]
    [Trait("Suite", "long")]
    public async Task Guard_EveryFormat_ExitsByStatusWithoutControlCharacters(int code, string statuses)
    {
        foreach (var (status, format) in statuses.Split(' ').SelectMany(_ => Formats, (status, format) => (status, format)))
        {
            using var cli = new ScriptedCli(Rollout(), Rollout(status));

            var run = await cli.RunAsync($"{Guard} -o {format}");

            Assert.Equal(code, run.Code);
            Assert.DoesNotContain(run.Out + run.Error, c => char.IsControl(c) && c != '\n');
            if (format == "json")
                Assert.Equal("create", (string?)JsonNode.Parse(run.Out)!["Diff"]![0]!["Action"]);
        }
    }

    [Theory]
    [InlineData("rollout list")]
    [InlineData("rollout status")]
    public async Task Read_EveryFormat_NamesTheRolloutWithoutControlCharacters(string command)
    {
        foreach (var format in Formats)
        {
            using var cli = new ScriptedCli($"[{Rollout("passed")}]", Rollout("passed"));

            var run = await cli.RunAsync($"{command} -o {format}");

            Assert.Contains("db120000", run.Out, StringComparison.Ordinal);
            Assert.DoesNotContain(run.Out + run.Error, c => char.IsControl(c) && c != '\n');
        }
    }

    [Fact]
    public async Task Guard_Terminal_RedrawsOneLine()
    {
        using var cli = new ScriptedCli(Rollout(), Rollout(elapsed: 1), Rollout("passed")) { IsTerminal = true };

        var run = await cli.RunAsync(Guard);

        Assert.Contains("\r  0s of 60s, 40 calls\e[K\r  1s of 60s, 40 calls\e[K\nRollout", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Guard_ElectionRestartAndTimeouts_RepeatsOneRequestAndPasses()
    {
        string[] trouble = [ScriptedCli.Reset, ScriptedCli.Hang, "500 No cluster leader"];
        using var cli = new ScriptedCli([.. trouble, Rollout(), .. trouble, "404 not found", "429 slow down", Rollout("passed")]);

        var run = await cli.RunAsync(Guard + " --quiet");

        Assert.Equal((0, "", 10), (run.Code, run.Error, cli.Requests.Count));
        Assert.True(Guid.TryParse((string?)JsonNode.Parse(Assert.Single(cli.Requests.Take(4).Distinct()).Body)!["ID"], out _));
    }

    [Theory]
    [InlineData(true, ScriptedCli.CtrlC, 130)]
    [InlineData(true, ScriptedCli.Reset, 69)]
    [InlineData(true, "500 No cluster leader", 69)]
    [InlineData(true, "403 ACL not found", 77)]
    [InlineData(false, ScriptedCli.CtrlC, 130)]
    [InlineData(false, ScriptedCli.Hang, 124)]
    public async Task Guard_ContactLost_SaysHowToFollow(bool isStarted, string loss, int code)
    {
        using var cli = new ScriptedCli(isStarted ? Rollout() : loss, loss);

        var run = await cli.RunAsync(Guard + " --quiet");

        var id = isStarted ? Id : (string?)JsonNode.Parse(cli.Requests[0].Body)!["ID"];
        Assert.Equal(code, run.Code);
        Assert.Matches($"servers go on.*konsulctl rollout status {id} --watch", run.Error);
    }

    [Theory]
    [InlineData(ScriptedCli.LacksFeature, "The feature is not available")]
    [InlineData(ScriptedCli.OldServer, "this server has no rollouts; upgrade it")]
    [InlineData("409 modified", "modified")]
    [InlineData("429 too many", "too many")]
    public async Task Guard_Refused_NeitherRetriesNorWritesUnguarded(string response, string message)
    {
        using var cli = new ScriptedCli(response);

        Assert.Equal(new CliRun(1, "", $"konsulctl: {message}\n"), await cli.RunAsync(Guard));
        Assert.Single(cli.Requests);
    }

    [Theory]
    [InlineData("--detach", "running", "", Id + "\n")]
    [InlineData("--dry-run", "planned", "&dry-run", "")]
    public async Task Start_WithoutWaiting_SendsTheCanaryOnce(string option, string status, string query, string output)
    {
        using var cli = new ScriptedCli("\"leader\"", Rollout(status));

        var run = await cli.RunAsync($"rollout start api -n shop --canary v2 --stable v1 --steps 5,50% -o name {option}");

        Assert.Equal((0, output, "POST /v1/mesh/rollouts?ns=default" + query), (run.Code, run.Out, cli.Requests[^1].Line));
        Assert.Equal(
            """{"Service":"shop/api","Canary":"v2","Stable":"v1","Steps":[5,50]}""",
            JsonNode.Parse(cli.Requests[1].Body)!["Canary"]!.ToJsonString());
    }

    [Theory]
    [InlineData("config apply FILE --detach", "--detach requires --guard")]
    [InlineData("config apply FILE --duration 1m", "--duration requires --guard")]
    [InlineData("config apply FILE --revert-inconclusive", "--revert-inconclusive requires --guard")]
    [InlineData(Guard + " --duration 60", "--duration must")]
    [InlineData("config write FILE --revision-name 12", "not be a number")]
    [InlineData("config history service-router", "both a kind and a name")]
    [InlineData("rollout start api", "--canary")]
    [InlineData("rollout start api --canary v2 --steps 50,10", "--steps must")]
    [InlineData("rollout start api --canary v2 --steps 10,101", "--steps must")]
    public async Task Run_BadUsage_SendsNothing(string command, string message)
    {
        using var cli = new ScriptedCli("true");

        var run = await cli.RunAsync(command);

        Assert.Equal((64, 0), (run.Code, cli.Requests.Count));
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("abort api", "aborted", 0, "db120000")]
    [InlineData("abort api -n shop", "failed", 1, "aaaa0000")]
    [InlineData("promote AAAA", "promoted", 0, "aaaa0000")]
    [InlineData("abort db12", "aborted", 1, null)]
    [InlineData("abort aa", "aborted", 1, null)]
    public async Task End_ServiceOrPrefix_ActsOnlyOnASingleMatch(string command, string status, int code, string? id)
    {
        var list = $"[{Rollout("passed", id: "db121111")},{Rollout()},{Rollout(id: "aaaa0000", service: "shop/api")}]";
        using var cli = new ScriptedCli(list, Rollout(status));

        var run = await cli.RunAsync("rollout " + command);

        var expected = id is null ? null : $"POST /v1/mesh/rollout/{id}{Suffix}?action={command.Split(' ')[0]}";
        Assert.Equal((code, expected), (run.Code, cli.Requests.ElementAtOrDefault(1).Line));
    }

    private static string Rollout(string status = "running", int elapsed = 0, string id = "db120000", string service = "api") => $$"""
        {"ID":"{{id}}{{Suffix}}","Type":"guard","Status":"{{status}}","Reason":"Because\u009b.","Notes":["Noted\u001b[2J."],
         "Restored":{{(status == "reverted" ? "true" : "false")}},"DurationSeconds":60,"ElapsedSeconds":{{elapsed}},"Calls":40,
         "Entries":[{"Kind":"service-defaults","Name":"{{service}}"}],"PredictedDenials":[{"Source":"job","Destination":"api","Count":3}],
         "Evidence":[{{(status == "planned" ? "" : Regression)}}]}
        """;
}
