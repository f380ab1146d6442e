using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Processes;
using static Konsul.Mesh.EndToEnd.Tests.Defaults.Machines;

namespace Konsul.Mesh.EndToEnd.Tests.Defaults;

/// <summary>What strangers get from a server whose operator has read no warning.</summary>
public sealed class ServerDefaultsTests
{
    private const string Server = "konsul-server --data-dir ~/server/data";

    [Theory]
    [InlineData(Server)]
    [InlineData("konsul-server --dev --data-dir ~/server/data")]
    [InlineData("konsul-server agent -server -bootstrap -data-dir ~/server/data -bind 127.0.0.1")]
    public async Task Server_WithoutAcls_HasNoPortForOtherHosts_AndNoFileForOtherUsers(string command)
    {
        await using var machines = await CreateAsync();

        await machines.StartServerAsync(command);

        Assert.Empty(await machines.PublicPortsAsync());
        Assert.Equal(0, await machines.AskAsync(Other, "GET", "https://own.test:8503/v1/agent/connect/ca/leaf/api"));
        Assert.Empty(machines.ReadableFiles("server"));
        await machines.RunAsync("konsulctl check --strict");
    }

    [Theory]
    [InlineData($"{Server} --grpc-addr 0.0.0.0:8503", "--insecure-no-acl")]
    [InlineData("konsul-server agent -dev -client 0.0.0.0", "-insecure-no-acl")]
    public async Task Server_AskedToServeOthersWithoutAcls_Refuses_AndIfForcedFailsTheCheck(string command, string insecure)
    {
        await using var machines = await CreateAsync();

        var refused = machines.Start(command);
        Assert.Equal(64, await refused.WaitForExitAsync());
        Assert.Contains("konsulctl init cluster", refused.Output, StringComparison.Ordinal);

        await machines.StartServerAsync($"{command} {insecure}");
        var check = machines.Start("konsulctl check --strict");
        Assert.Equal(1, await check.WaitForExitAsync());
        Assert.Contains("any host that reaches the server", check.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_WithAclsAndNoTokenYet_LetsOnlyItsOwnHostCreateTheFirst()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync($"{Server} --acl-enabled");

        await machines.AssertRefusesAsync(Other, "http://own.test:8500");
        await machines.AssertRefusesAsync(Other, "https://own.test:8503");

        Assert.Contains("SecretID", await machines.RunAsync("konsulctl acl bootstrap"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_ThatIsBeingClosed_DoesNotLetAnotherHostTakeTheFirstToken()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync($"{Server} --insecure-no-acl");

        await machines.RunAsync("konsulctl security set --acl allow");

        Assert.Equal(403, await machines.AskAsync(Other, "PUT", "http://own.test:8500/v1/acl/bootstrap"));
        await machines.RunAsync("konsulctl acl bootstrap");
    }

    [Fact]
    public async Task Server_WithAcls_RefusesTheWeakestToken_AndAnotherUsersServer()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync($"{Server} --acl-enabled --initial-management-token {Root}");
        var weakest = await machines.CreateWeakestTokenAsync();

        await machines.AssertRefusesAsync(Own, "http://127.0.0.1:8500", weakest);
        await machines.AssertRefusesAsync(Other, "https://own.test:8503", weakest);

        var joining = machines.Start(
            "konsul-server --data-dir ~/joining --node-id joining --retry-join 127.0.0.1:7000 --raft-addr 127.0.0.1:7001 "
            + "--http-addr 127.0.0.1:8510 --grpc-addr 127.0.0.1:8513 --dns-enabled false");
        await joining.WaitForLineAsync("both servers need a join token");
        Assert.DoesNotContain("joining", await machines.RunAsync($"konsulctl raft peers --token {Root}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecuritySet_TheDefaultIntentionPolicy_ReachesRunningSidecars_AndSurvivesARestart()
    {
        const string Allowing = $"{Server} --default-intention-policy allow";
        await using var machines = await CreateAsync();
        var server = await machines.StartServerAsync(Allowing);
        machines.Hosts.StartApp(Own, "return 200");
        machines.Start("konsul-proxy sidecar --service api --service-port 8080 --protocol http");
        machines.Start(
            "konsul-proxy sidecar --service web --service-port 8081 --upstream api:9191 "
            + "--admin-addr 127.0.0.1:0 --agent-addr 127.0.0.1:0 --outbound-addr 127.0.0.1:0");
        await machines.UntilReadyAsync("9191/");

        await machines.RunAsync("konsulctl security set --default-intention-policy deny");
        await Deployment.UntilAsync(
            "the call is denied", async () => Assert.Equal(403, await machines.AskAsync(Own, "GET", "http://127.0.0.1:9191/")));
        server.Send(Signal.Kill);
        await server.WaitForExitAsync();
        await machines.StartServerAsync(Allowing);
        Assert.Matches("off +false +deny", await machines.RunAsync("konsulctl security show"));

        await machines.RunAsync("konsulctl security set --default-intention-policy allow");
        await machines.UntilReadyAsync("9191/");
    }
}
