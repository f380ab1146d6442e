using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>The rollout commands on guarded deployments. The script gives the primary's list, and the versions are local.</summary>
public sealed class DeploymentVerbTests
{
    private const string Watch = "rollout status api --service-version v2 --watch";
    private const string Suffix = "-0000-4000-8000-000000000000";
    private const string None = "[]";

    private static readonly string Waiting = Version("waiting");
    private static readonly string OnTrial = Version("trial", Rollout("running"));
    private static readonly string Rejected = Version("rejected", Rollout("reverted", restored: true));

    [Fact]
    public async Task Watch_FromBeforeTheFirstInstance_FollowsTheVersionToItsVerdict()
    {
        var earlier = Version("released", Rollout("passed", id: "11110000"), name: "v1");
        using var cli = new ScriptedCli(ScriptedCli.Reset)
        {
            Versions =
            [
                List(earlier),
                List(Version("waiting", Rollout("reverted", restored: true, id: "22220000"))),
                List(Version("trial", Rollout("running", id: "33330000"))),
                "500 No cluster leader",
                List(Version("waiting", Rollout("superseded", id: "33330000"))),
                List(OnTrial),
                List(Rejected),
            ],
        };

        var run = await cli.RunAsync(Watch);

        Assert.Equal((1, "Deployment: api (version v2)\n"), (run.Code, run.Out));
        Assert.Equal($"""
            Waiting for an instance of version v2 of api
            Waiting for the trial of version v2 of api
            Watching rollout 33330000{Suffix}
              0s of 60s, 40 calls
            konsulctl: warning: No cluster leader; retrying for 2 minutes
            Rollout 33330000 superseded: Because.
            Waiting for the trial of version v2 of api
            Watching rollout db120000{Suffix}
            Rollout db120000 reverted: Because.
              regressed  Errors rose.
            The version v2 of api was rejected: its instances stay held, and the other versions take the calls.
            Roll the deployment back. For a new trial, run: konsulctl rollout retry api --service-version v2
            To release the version anyway, run: konsulctl rollout promote api --service-version v2

            """, run.Error);
        Assert.Empty(cli.Requests);
    }

    [Theory]
    [InlineData("released", "passed", false, 0)]
    [InlineData("released", "promoted", false, 0)]
    [InlineData("released", "inconclusive", false, 2)]
    [InlineData("rejected", "inconclusive", true, 1)]
    [InlineData("rejected", "aborted", true, 1)]
    public async Task Watch_ThroughATrial_ExitsByTheVerdict(string state, string status, bool restored, int code)
    {
        using var cli = new ScriptedCli(None) { Versions = [List(OnTrial), List(Version(state, Rollout(status, restored)))] };

        var run = await cli.RunAsync(Watch + " -o json");

        var version = JsonNode.Parse(run.Out)!;
        Assert.Equal((code, state, status), (run.Code, (string?)version["State"], (string?)version["Rollout"]!["Status"]));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("reverted", true)]
    public async Task Watch_OfAVersionReleasedBefore_Succeeds(string? status, bool restored)
    {
        var rollout = status is null ? "null" : Rollout(status, restored);
        using var cli = new ScriptedCli(None) { Versions = [List(Version("released", rollout))] };

        var run = await cli.RunAsync(Watch);

        Assert.Equal(0, run.Code);
        Assert.EndsWith("The version v2 of api is released.\n", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2029", 2)]
    [InlineData("2031", 0)]
    public async Task Watch_OfAnUnjudgedVersion_GivesTwoWheneverItBegins_UnlessItIsARollback(string otherYear, int code)
    {
        var unjudged = Rollout("inconclusive").Insert(1, "\"EndedAt\":\"2030-01-01T00:01:00Z\",");
        var other = Version("released", Rollout("passed").Replace("2030", otherYear, StringComparison.Ordinal), name: "v3");
        using var cli = new ScriptedCli(None) { Versions = [List(Version("released", unjudged), other)] };

        Assert.Equal(code, (await cli.RunAsync(Watch)).Code);
    }

    [Fact]
    public async Task Watch_OfARejectedVersionThatServes_FailsAndSaysSo()
    {
        var lastResort = Rejected.Replace("\"Instances\"", "\"LastResort\":true,\"Instances\"", StringComparison.Ordinal);
        using var cli = new ScriptedCli(None) { Versions = [List(lastResort)] };

        var run = await cli.RunAsync(Watch);

        Assert.Equal(1, run.Code);
        Assert.Contains("was rejected, but serves as the last resort", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Retry_OfAService_TakesItsDeployedRejectedVersion_AndFollowsTheTrial()
    {
        var listed = List(Version("rejected", name: "v1", instances: 0), Rejected);
        using var cli = new ScriptedCli(None, Rollout("running")) { Versions = [listed, listed, List(OnTrial), List(Rejected)] };

        var run = await cli.RunAsync("rollout retry api --watch");

        Assert.Equal((1, "POST /v1/mesh/versions?service=api&ns=default&version=v2&action=retry"), (run.Code, cli.Requests[^1].Line));
        Assert.Contains("Watching rollout", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "version v2 of api has no instance after 30s")]
    [InlineData(true, "the trial of version v2 of api has not begun after 30s")]
    public async Task Watch_WithoutATrial_GivesUpAfterTheStartTimeout(bool isRegistered, string message)
    {
        using var cli = new ScriptedCli(None) { Versions = [isRegistered ? List(Waiting) : None] };

        var run = await cli.RunAsync(Watch + " --start-timeout 30s");

        Assert.Equal((124, 31), (run.Code, cli.VersionRequests.Count));
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_BehindAnotherTrial_OutlastsTheStartTimeout()
    {
        var queued = List(Waiting, Version("trial", Rollout("running"), name: "v3"));
        using var cli = new ScriptedCli(None) { Versions = [.. Enumerable.Repeat(queued, 10), List(Version("released"))] };

        Assert.Equal(0, (await cli.RunAsync(Watch + " --start-timeout 3s")).Code);
    }

    [Fact]
    public async Task Status_OfAService_PrefersAWaitingVersionToAnEndedRollout()
    {
        var earlier = Rollout("reverted", restored: true);
        using var cli = new ScriptedCli(List(earlier)) { Versions = [List(Version("waiting", earlier))] };

        var run = await cli.RunAsync("rollout status api");

        Assert.Equal(0, run.Code);
        Assert.StartsWith("The version v2 of api is waiting for its trial", run.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_InASecondary_IgnoresThePrimarysDeployments()
    {
        var primarys = Rollout("reverted", restored: true, id: "aaaa0000").Replace("2030", "2031", StringComparison.Ordinal);
        using var cli = new ScriptedCli(List(primarys)) { Versions = [List(Version("released", Rollout("passed")))] };

        var run = await cli.RunAsync("rollout status api -o name");

        Assert.Equal((0, $"db120000{Suffix}\n"), (run.Code, run.Out));
    }

    [Fact]
    public async Task List_ShowsEachDeploymentOnce_AndNamesTheWaitingVersions()
    {
        var local = Version("released", Rollout("passed", id: "11110000"), name: "v1");
        using var cli = new ScriptedCli(List(Rollout("running"))) { Versions = [List(OnTrial, local, Version("waiting", name: "v3"))] };

        var run = await cli.RunAsync("rollout list");

        Assert.Matches(@"^ID .*\ndb120000 +deployment +running .* api \(version v2\) .*\n11110000 +deployment +passed .*\n$", run.Out);
        Assert.Equal("Waiting for a trial: version v3 of api.\n", run.Error);
    }

    [Theory]
    [InlineData("promote api", "rejected")]
    [InlineData("promote api", "waiting")]
    [InlineData("promote api-grpc", "trial")]
    [InlineData("promote db12", "rejected")]
    [InlineData("abort db120000" + Suffix, "trial")]
    [InlineData("abort api-grpc --service-version v2", "waiting")]
    public async Task End_OfAVersion_DecidesItInThisDatacenterByItsIdentity(string command, string state)
    {
        var action = command.Split(' ')[0];
        var versions = List(state == "rejected" ? Rejected : state == "trial" ? OnTrial : Waiting);
        var ended = action == "abort" ? Rollout("aborted", restored: true) : Rollout("promoted");
        using var cli = new ScriptedCli(action == "abort" ? [ended] : [None, ended])
        {
            Versions = command == "promote db12" ? [versions, None] : [versions],
        };

        var run = await cli.RunAsync("rollout " + command);

        Assert.Equal((0, $"POST /v1/mesh/versions?service=api&ns=default&version=v2&action={action}"), (run.Code, cli.Requests[^1].Line));
        Assert.DoesNotContain("config", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Abort_OfARejectedVersion_Succeeds()
    {
        using var cli = new ScriptedCli(Rollout("reverted", restored: true)) { Versions = [List(Rejected)] };

        Assert.Equal(0, (await cli.RunAsync("rollout abort api --service-version v2")).Code);
    }

    [Fact]
    public async Task Promote_InASecondary_LeavesThePrimarysTrialAlone()
    {
        using var cli = new ScriptedCli(List(Rollout("running"))) { Versions = [None] };

        var run = await cli.RunAsync("rollout promote api");

        Assert.Equal((1, "konsulctl: no rollout matches \"api\"\n"), (run.Code, run.Error));
    }

    [Fact]
    public async Task Promote_OfSeveralVersions_NamesThemSafelyAndDecidesNone()
    {
        using var cli = new ScriptedCli(None) { Versions = [List(OnTrial, Version("waiting", name: "$(a)'b"))] };

        var run = await cli.RunAsync("rollout promote api");

        Assert.Equal((1, 1), (run.Code, cli.Requests.Count));
        Assert.Contains(@"api --service-version v2, api --service-version '$(a)'\''b'", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Promote_AVersionWithSpecialCharacters_EscapesIt()
    {
        using var cli = new ScriptedCli(Rollout("promoted")) { Versions = [List(Version("waiting", name: "1+a&action=abort"))] };

        await cli.RunAsync("rollout promote api --service-version 1+a&action=abort");

        Assert.EndsWith("&version=1%2Ba%26action%3Dabort&action=promote", cli.Requests[0].Line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("rollout status --service-version v2", "requires a service")]
    [InlineData("rollout abort db120000" + Suffix + " --service-version v2", "requires a service")]
    [InlineData("rollout status api --service-version é", "visible ASCII")]
    [InlineData("rollout status api --start-timeout 1m", "requires --watch")]
    [InlineData(Watch + " --start-timeout 0s", "positive duration")]
    public async Task Run_BadUsage_SendsNothing(string command, string message)
    {
        using var cli = new ScriptedCli(None);

        var run = await cli.RunAsync(command);

        Assert.Equal((64, 0), (run.Code, cli.Requests.Count + cli.VersionRequests.Count));
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }

    private static string List(params string[] items) => $"[{string.Join(',', items)}]";

    private static string Version(string state, string rollout = "null", string name = "v2", int instances = 1) =>
        $$"""{"Service":"api","Version":"{{name}}","State":"{{state}}","Instances":{{instances}},"Rollout":{{rollout}} }""";

    private static string Rollout(string status, bool restored = false, string id = "db120000") => $$"""
        {"ID":"{{id}}{{Suffix}}","Type":"deployment","Status":"{{status}}","Reason":"Because.","Restored":{{(restored ? "true" : "false")}},
         "StartedAt":"2030-01-01T00:00:00Z","DurationSeconds":60,"Calls":40,"Evidence":[{"Regressed":true,"Message":"Errors rose."}],
         "Deployment":{"Service":"api","Version":"v2","Services":["api","api-grpc"]} }
        """;
}
