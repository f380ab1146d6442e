using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>A poll reads the server's probe, then a service's instances and its sidecars, and then the connected proxies.</summary>
public sealed class WaitTests
{
    private const string Ready = "200 ready";
    private const string App = """[{"Node":{"Node":"n1"},"Service":{"ID":"api-1"},"Checks":[{"Status":"warning"}]}]""";
    private const string FailingApp =
        """[{"Node":{"Node":"n1"},"Service":{"ID":"api-1"},"Checks":[{"Name":"HTTP","Status":"critical","Output":"refused"}]}]""";
    private const string Sidecar =
        """[{"Node":{"Node":"n1"},"Service":{"ID":"api-proxy","Kind":"connect-proxy","Proxy":{"DestinationServiceID":"api-1"}}}]""";
    private const string Synced = """[{"ProxyID":"api-proxy","Node":"n1","Service":"api","SyncedIndex":7}]""";
    private const string Behind = """[{"ProxyID":"api-proxy","Node":"n1","Service":"api","SyncedIndex":0}]""";
    private const string Rejecting =
        """[{"ProxyID":"api-proxy","Node":"n1","Service":"api","SyncedIndex":0,"Resources":[{"LastNackError":"port in use"}]}]""";
    private const string Blind = """[{"ProxyID":"api-proxy","Node":"n1","Service":"api","SyncedIndex":7,"UnreadableServices":["db"]}]""";

    [Fact]
    public async Task Wait_ThroughAStart_EndsWhenTheProxyIsInSync()
    {
        using var cli = new ScriptedCli(
        [
            ScriptedCli.Reset, ScriptedCli.Hang, "500 No cluster leader", "503 state: loading the log",
            Ready, "[]", "[]", "[]",
            Ready, FailingApp, Sidecar, Synced,
            Ready, App, Sidecar, "[]",
            Ready, App, Sidecar, Behind,
            Ready, App, Sidecar, Synced,
        ]);

        var run = await cli.RunAsync("wait api");

        Assert.Equal((0, "", "Ready: api.\n"), (run.Code, run.Out, run.Error));
        Assert.Equal(24, cli.Requests.Count);
    }

    [Theory]
    [InlineData("", "[]", "[]", "[]", "api is not registered")]
    [InlineData("", FailingApp, Sidecar, Synced, "api has no healthy instance: api-1 fails the check \"HTTP\": refused")]
    [InlineData("", App, Sidecar, "[]", "api has no healthy instance: the proxy api-proxy on n1 is not connected")]
    [InlineData(" --instances 2", App, Sidecar, Synced, "api has 1 of 2 healthy instances")]
    [InlineData("", App, Sidecar, Behind, "the proxy api-proxy on n1 has not accepted the latest configuration")]
    [InlineData("", App, Sidecar, Rejecting, "the proxy api-proxy on n1 rejected its configuration: port in use")]
    [InlineData(
        "", App, Sidecar, Blind,
        "the ACL token of the proxy api-proxy on n1 may not read db; it needs service:read on that and its sidecars, and node:read")]
    [InlineData("", FailingApp, Sidecar, Rejecting, "the proxy api-proxy on n1 rejected its configuration: port in use")]
    public async Task Wait_NeverReady_TimesOutWithTheCause(string options, string apps, string sidecars, string proxies, string cause)
    {
        using var cli = new ScriptedCli([.. Enumerable.Repeat<string[]>([Ready, apps, sidecars, proxies], 100).SelectMany(poll => poll)]);

        var run = await cli.RunAsync($"wait api{options}");

        Assert.Equal((124, $"konsulctl: not ready after 60 s: {cause}\n"), (run.Code, run.Error));
    }

    [Theory]
    [InlineData(Sidecar, 124, "the proxy api-proxy on n1 lost its connection before it accepted the latest configuration")]
    [InlineData("[]", 0, "Ready.")]
    public async Task Wait_LaggingProxyLosesItsStream_CountsWhileItIsRegistered(string sidecars, int code, string message)
    {
        var laterPolls = Enumerable.Repeat<string[]>([Ready, "[]", App, sidecars], 100).SelectMany(poll => poll);
        using var cli = new ScriptedCli([Ready, Behind, .. laterPolls]);

        var run = await cli.RunAsync("wait");

        Assert.Equal(code, run.Code);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Wait_ServiceWithoutASidecar_IgnoresOtherProxies()
    {
        using var cli = new ScriptedCli(Ready, App, "[]", Rejecting);

        var run = await cli.RunAsync("wait prod/api -o json");

        Assert.Equal("""{"Services":["prod/api"],"SyncedProxies":0}""", JsonNode.Parse(run.Out)!.ToJsonString());
        Assert.Equal("GET /v1/health/service/api?ns=prod", cli.Requests[1].Line);
    }

    [Fact]
    public async Task HeldInstance_CountsBesideAHealthyOne_AndIsShownAsHeld()
    {
        const string Held = $$"""
            {"Node":{"Node":"n2"},"Service":{"ID":"api-2"},"Checks":[{"Status":"critical","Cause":"{{CheckCause.Held}}"}]}
            """;
        using var beside = new ScriptedCli(Ready, $"[{App[1..^1]},{Held}]", "[]");
        using var alone = new ScriptedCli(Ready, $"[{Held}]", "[]", "[]", "503 no cluster leader");
        using var listing = new ScriptedCli($"[{Held}]");

        Assert.Equal(0, (await beside.RunAsync("wait api --instances 2")).Code);
        Assert.Equal(124, (await alone.RunAsync("wait api --timeout 5s")).Code);
        Assert.Matches("api-2 .* held", (await listing.RunAsync("service get api --all")).Out);
    }

    [Fact]
    public async Task Wait_WithATokenThatSeesNoneOfTheProxies_IsDenied()
    {
        using var cli = new ScriptedCli(Ready, ScriptedCli.HiddenProxies);

        var run = await cli.RunAsync("wait");

        Assert.Equal(77, run.Code);
        Assert.Contains("service:read and node:read", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Wait_OnATerminal_SaysOnceWhatIsMissing()
    {
        using var cli = new ScriptedCli("503 no cluster leader") { IsTerminal = true };

        var run = await cli.RunAsync("wait --timeout 20s");

        Assert.Equal("Waiting: no cluster leader\nkonsulctl: not ready after 20 s: no cluster leader\n", run.Error);
    }

    [Theory]
    [InlineData("wait api", "403 ACL not found", 77)]
    [InlineData("wait api", ScriptedCli.CtrlC, 130)]
    [InlineData("wait a!b", Ready, 64)]
    [InlineData("wait api --instances 0", Ready, 64)]
    [InlineData("wait --instances 2", Ready, 64)]
    public async Task Wait_ThatCannotSucceed_EndsAtOnce(string command, string response, int code)
    {
        using var cli = new ScriptedCli(response);

        var run = await cli.RunAsync(command);

        Assert.Equal(code, run.Code);
        Assert.InRange(cli.Requests.Count, 0, 1);
    }
}
