using System.Text.Json;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

public sealed class EdgeWriteTests
{
    [Fact]
    public async Task OnlineWrite_ThatCannotBeReadBack_IsQueuedToo()
    {
        using var certificates = new CertFactory();
        using var folder = new TemporaryFolder();
        await using var server = await FakeServer.StartAsync(certificates);
        server.OnRequest = async (http, request) =>
        {
            var body = http.Request.Path.Value switch
            {
                AgentProtocol.ClusterPath => JsonSerializer.Serialize(new("dc1", "dc1", false, true), AgentProtocol.Default.ClusterInfo),
                AgentProtocol.SyncPath => JsonSerializer.Serialize(new(1, "v", new([], [])), AgentProtocol.Default.SyncResponse),
                _ => request.Line == "PUT /v1/kv/own" ? "true" : null,
            };
            (http.Response.StatusCode, http.Response.Headers["X-Consul-Index"]) = (body is null ? 500 : 200, "1");
            await http.Response.WriteAsync(body ?? "");
            return true;
        };
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Next()}") };
        string[] options =
        [
            "--mode", "edge", "--agent-addr", client.BaseAddress.Authority, "--server", server.Address, "--dns-addr", "off",
            "--grpc-addr", "off", "--cache-dir", folder.Path,
        ];
        await using var agent = new InProcessProgram(AgentSchema.Create(), options, TimeProvider.System, async context =>
        {
            await using var host = new NodeAgentHost(context, new(context.Values, []), folder.Path, values => new(values, []));
            return await host.RunAsync();
        });
        await agent.WaitUntilReadyAsync(client, "/health/ready");

        using var response = await client.PutAsync("/v1/kv/own", new StringContent("0"));

        Assert.Equal("true", await response.Content.ReadAsStringAsync());
        Assert.Single(Directory.GetFiles(folder.File("queue")));
    }
}
