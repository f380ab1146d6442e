using Konsul.Mesh.EndToEnd.Tests.Deployments;
using static Konsul.Mesh.EndToEnd.Tests.Defaults.Machines;

namespace Konsul.Mesh.EndToEnd.Tests.Defaults;

/// <summary>What strangers get from each kind of proxy, even if its own token may do everything.</summary>
public sealed class ProxyDefaultsTests
{
    private const string Sidecar = "konsul-proxy sidecar --service api --service-port 8080";
    private const string Ingress = "konsul-proxy gateway --kind ingress --service edge";
    private const string MeshGateway = "konsul-proxy gateway --kind mesh --service border";
    private const string Terminating = "konsul-proxy gateway --kind terminating --service exit";
    private const string Server = $"konsul-server --dev --acl-enabled --initial-management-token {Root}";

    [Theory]
    [InlineData(Sidecar)]
    [InlineData(Ingress)]
    [InlineData(MeshGateway)]
    [InlineData(Terminating)]
    public async Task Proxy_WithItsAdminPortOpenForProbes_GivesStrangersOnlyThose(string command)
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync(Server);
        machines.Start($"{command} --token {Root} --admin-addr 0.0.0.0:9090 --cache-dir ~/cache");
        await machines.UntilReadyAsync("9090/ready");

        Assert.Equal(200, await machines.AskAsync(Other, "GET", "http://own.test:9090/metrics"));
        Assert.Equal(403, await machines.AskAsync(Other, "POST", "http://own.test:9090/drain"));
        Assert.Equal(403, await machines.AskAsync(Other, "GET", "http://own.test:9090/config_dump"));
        Assert.Equal(200, await machines.AskAsync(Other, "GET", "http://own.test:9090/ready"));
        Assert.Empty((await machines.PublicPortsAsync()).Except([9090, 8443, 21000]));
        Assert.Empty(machines.ReadableFiles("cache"));
    }

    [Fact]
    public async Task Sidecar_ItsAccessLog_IsPrivate()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync("konsul-server --dev");
        var log = machines.Hosts.PathOf("logs/access.log");
        var entry = $$"""{"Kind":"proxy-defaults","Name":"global","AccessLogs":{"Enabled":true,"Type":"file","Path":"{{log}}"} }""";
        await File.WriteAllTextAsync(machines.Hosts.PathOf("logs.json"), entry, TestContext.Current.CancellationToken);
        await machines.RunAsync("mkdir ~/logs");
        await machines.RunAsync("konsulctl config write ~/logs.json");
        machines.Hosts.StartApp(Own, "return 200");

        machines.Start($"{Sidecar} --protocol http --upstream api:9191");
        await machines.UntilReadyAsync("9191/");

        await Deployment.UntilAsync("the log is private", () => Task.Run(() => Assert.Empty(machines.ReadableFiles("logs"))));
    }

    [Fact]
    public async Task Sidecar_AskedByAnotherLocalUser_DoesNotLendItsTokenForKeys()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync(Server);
        await machines.RunAsync($"konsulctl secret put api/db password=hunter2 --token {Root}");
        machines.Start($"{Sidecar} --token {Root}");
        await machines.UntilReadyAsync("9090/ready");

        await machines.AssertRefusesAsync(Own, "http://127.0.0.1:8502", await machines.CreateWeakestTokenAsync());

        Assert.Equal(200, await machines.AskAsync(Own, "GET", "http://127.0.0.1:8502/v1/agent/connect/ca/leaf/api", Root));
    }

    [Fact]
    public async Task Agent_WithADefaultToken_StaysOnLoopback_AndDoesNotLendItForKeys()
    {
        await using var machines = await CreateAsync();
        await machines.StartServerAsync(Server);
        machines.Start(
            $"konsul-proxy agent --server 127.0.0.1:8503 --node host --token {Root} --default-token {Root} "
            + "--agent-addr 127.0.0.1:8510 --dns-addr off --grpc-addr off");
        await machines.UntilReadyAsync("8510/v1/catalog/nodes");

        await machines.AssertRefusesAsync(Own, "http://127.0.0.1:8510");
        Assert.Empty(await machines.PublicPortsAsync());
    }

    [Theory]
    [InlineData(Sidecar)]
    [InlineData(Ingress)]
    [InlineData(MeshGateway)]
    [InlineData(Terminating)]
    [InlineData("konsul-proxy agent")]
    public async Task Proxy_WithARemoteServerThatItCannotVerify_DoesNotStart(string command)
    {
        await using var machines = await CreateAsync();

        var proxy = machines.Start($"{command} --server other.test:8503 --token {Root}");

        Assert.Equal(64, await proxy.WaitForExitAsync());
        Assert.Contains("--ca-cert", proxy.Output, StringComparison.Ordinal);
    }
}
