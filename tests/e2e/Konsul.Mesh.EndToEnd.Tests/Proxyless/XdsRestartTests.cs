using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Proxyless;

public sealed class XdsRestartTests(ProxylessMesh mesh) : ProxylessTestBase(mesh)
{
    private const string Upstream = "xds:///proxied";

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Agent_KilledAndRestarted_CallsContinueAndUpdatesResume(string language)
    {
        var service = $"restarted-{language}";
        var target = $"xds:///{service}";
        var (agent, client) = await StartServiceAsync(language, service);

        await UnderLoadAsync([(client, Upstream, Proxied), (Mesh.Clients[language], target, service)], RestartAsync(agent, service));

        await Mesh.ConfigureAsync("service-intentions", service, """
            "Sources": [{"Name": "web", "Permissions": [{"Action": "allow", "HTTP": {"PathExact": "/test.Echo/Get"} }]}]
            """);
        await Mesh.Clients[language].UntilAsync(target, Denied, "Put");
        await Mesh.ConfigureAsync("service-intentions", Node, """ "Sources": [{"Name": "*", "Action": "allow"}] """);
        await Mesh.ConfigureAsync("service-resolver", Proxied, """ "Redirect": {"Service": "node"} """);
        await client.UntilAsync(Upstream, Node);
    }

    [Fact]
    public async Task Agent_RestartedAtOnce_NeverReportsTheAppCritical()
    {
        var (agent, _) = await StartServiceAsync(Go, "steady");
        await agent.Process.EndAsync(Signal.Kill);
        Directory.Delete(Mesh.PathOf("steady-cache"), recursive: true);

        var restarted = await Mesh.AddAgentAsync("steady", Mesh.Servers["steady"].Port);

        await restarted.Process.WaitForLineAsync("Registered steady");
        Assert.DoesNotContain("critical", restarted.Process.Output);
    }

    [Fact]
    public async Task Agent_RestartedAgainAndAgain_NeverReportsTheAppCritical()
    {
        var (agent, _) = await StartServiceAsync(Go, "flapping");
        for (var restart = 0; restart < 8; restart++)
        {
            await agent.Process.EndAsync(Signal.Kill);
            agent = await Mesh.AddAgentAsync("flapping", Mesh.Servers["flapping"].Port);
            await agent.Process.WaitForLineAsync("Registered flapping");

            // The app subscribes again after a backoff of its own, and a probe may be open at that moment.
            await Mesh.ConfigureAsync("service-intentions", "flapping", """
                "Sources": [{"Name": "web", "Permissions": [{"Action": "allow", "HTTP": {"PathExact": "/test.Echo/Get"} }]}]
                """);
            await Mesh.Clients[Go].UntilAsync("xds:///flapping", Denied, "Put");
            await Mesh.AllowAsync("flapping");
            await Mesh.Clients[Go].UntilAsync("xds:///flapping", "flapping", "Put");

            Assert.DoesNotContain("critical", agent.Process.Output);
        }
    }

    [Fact]
    public async Task Server_Frozen_IsCriticalUntilItResumes()
    {
        var servers = ProxylessMesh.Languages.Select(language => Mesh.Servers[language].Process).ToList();
        servers.ForEach(server => server.Send(Signal.Stop));
        try
        {
            await UntilChecksAsync("did not answer a TLS handshake");
        }
        finally
        {
            servers.ForEach(server => server.Send(Signal.Continue));
        }

        await UntilChecksAsync("\"Status\":\"passing\"");

        Task UntilChecksAsync(string text) => Task.WhenAll(ProxylessMesh.Languages.Select(service => Eventually.HoldsAsync(text, async () =>
        {
            var checks = (await Mesh.SendAsync($"GET /v1/health/checks/{service}")).ToJsonString();
            return checks.Contains(text, StringComparison.Ordinal) ? null : checks;
        })));
    }

    [Fact]
    public async Task Agent_RestartedWhileServersAreDown_ServesNewAppsFromCache()
    {
        const string service = "cached";
        var (agent, _) = await StartServiceAsync(Python, service);
        var app = Mesh.Servers[service];
        for (var server = 0; server < Mesh.Cluster.Size; server++)
            await Mesh.Cluster.KillAsync(server);
        try
        {
            await agent.Process.EndAsync(Signal.Terminate);
            await app.DisposeAsync();
            Directory.Delete(Mesh.PathOf(service), recursive: true);

            await Mesh.AddAgentAsync(service, app.Port);

            var environment = GrpcAppProcess.XdsEnvironment(Mesh.PathOf(service));
            Mesh.Keep(await GrpcAppProcess.StartServerAsync(Python, service, app.Port, "xds", environment));
            foreach (var language in ProxylessMesh.Languages)
                AssertOutcomes(await (await Mesh.AddClientAsync(language, service)).CallAsync(Upstream), Proxied);
            await Mesh.Clients[Python].UntilAsync($"xds:///{service}", service);
        }
        finally
        {
            for (var server = 0; server < Mesh.Cluster.Size; server++)
                await Mesh.Cluster.LaunchAgainAsync(server);
            await Mesh.Cluster.AreReadyAsync();
        }
    }

    /// <summary>Starts a server and a client on one agent.</summary>
    private async Task<(SidecarProcess Agent, GrpcAppProcess Client)> StartServiceAsync(string language, string service)
    {
        await Mesh.ConfigureAsync("service-intentions", Proxied, """ "Sources": [{"Name": "*", "Action": "allow"}] """);
        await Mesh.AllowAsync(service);
        var agent = await Mesh.AddServerAsync(language, service);
        var client = await Mesh.AddClientAsync(language, service);
        await client.UntilAsync(Upstream, Proxied);
        await Mesh.Clients[language].UntilAsync($"xds:///{service}", service);
        return (agent, client);
    }

    private async Task RestartAsync(SidecarProcess agent, string service)
    {
        await agent.Process.EndAsync(Signal.Kill);
        await Mesh.AddAgentAsync(service, Mesh.Servers[service].Port);
    }
}
