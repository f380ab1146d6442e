using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>A second mesh on one host: a server, a gateway and the exported service billing. The deployment dials it as east.</summary>
internal sealed class SoakPeer(Deployment deployment)
{
    public const string Host = "east";
    public const string Server = "server-east";
    public const string Upstream = "--upstream billing@east:9002";

    public async Task StartAsync()
    {
        const string Common = "--server east.test:8503 --agent-addr 127.0.0.1:0 --admin-addr 127.0.0.1:0";
        deployment.Start(Server, Host, "konsul-server --data-dir ~/east --ca-kek-file ~/kek --bootstrap-expect 1 --drain-timeout 3s "
            + "--advertise-addr east.test --wan-addr 0.0.0.0:8302 --join-token fedcba9876543210 --insecure-no-acl");
        deployment.Hosts.StartApp(Host, $"return 200 {Host}");
        var exports = new[] { new { Name = "*", Consumers = new[] { new { Peer = "west" } } } };
        var callers = new[] { new { Name = "web", Peer = "west", Action = "allow" } };
        object[] entries =
        [
            new { Kind = "service-defaults", Name = "billing", Protocol = "http" },
            new { Kind = "service-intentions", Name = "billing", Sources = callers },
            new { Kind = "exported-services", Name = "default", Services = exports },
        ];
        foreach (var entry in entries)
            await Deployment.UntilAsync("the peer takes writes", () => deployment.CallAsync(Server, HttpMethod.Put, "/v1/config", entry));
        deployment.Start(
            "gateway-east", Host, $"konsul-proxy gateway --kind mesh --service border --wan-address east.test:8443 {Common}");
        deployment.Start("billing-east", Host, $"konsul-proxy sidecar --service billing --service-port 8080 {Common}");

        await Deployment.UntilAsync("the meshes are peered", async () =>
        {
            Assert.NotEmpty(await ListAsync(Server, "border?passing"));
            var token = JsonNode.Parse(await deployment.CallAsync(Server, HttpMethod.Post, "/v1/peering/token", new { PeerName = "west" }));
            await deployment.CallAsync(
                "s0", HttpMethod.Post, "/v1/peering/establish", new { PeerName = Host, PeeringToken = token!["PeeringToken"] });
        });
    }

    /// <summary>Every server of the deployment has a new change of the peer and lists billing as passing, and a call succeeds.</summary>
    public Task<TimeSpan> UntilServingAsync()
    {
        var tag = $"{Guid.NewGuid():N}";
        var change = new { Node = "probe", Address = "east.test", Service = new { Service = "probe", Tags = new[] { tag } } };
        return Deployment.UntilAsync("the peer serves", async () =>
        {
            await deployment.CallAsync(Server, HttpMethod.Put, "/v1/catalog/register", change);
            foreach (var server in Deployment.Servers)
            {
                Assert.True(await ListAsync(server, $"probe?peer={Host}&tag={tag}") is [_], $"{server} lacks the peer's change");
                Assert.True(await ListAsync(server, $"billing?peer={Host}&passing") is [_], $"billing does not pass at {server}");
            }

            Assert.Equal(Host, await deployment.Web.GetStringAsync("/peer"));
        });
    }

    private async Task<JsonArray> ListAsync(string server, string query) =>
        JsonNode.Parse(await deployment.CallAsync(server, HttpMethod.Get, $"/v1/health/service/{query}"))!.AsArray();
}
