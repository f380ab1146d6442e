using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>Three instances without Redis, behind a gateway that trusts a load balancer. The test plays the balancer.</summary>
public sealed class DividedLimitTests
{
    private const int Instances = 3;
    private const int Limit = 30;

    [Fact]
    public async Task LimitByClient_GivesEachClientTheLimitOnce()
    {
        await using var mesh = await MeshHarness.StartAsync();
        var port = FreePorts.Next();
        await ConfigureAsync(mesh, port);
        var app = mesh.Keep(await FakeApp.SayingAsync("api"));
        for (var i = 0; i < Instances; i++)
        {
            await mesh.AddSidecarAsync($"api-{i}", "api", app.Port);
        }

        await mesh.AddGatewayAsync("ingress", "edge", "--trusted-proxies", "127.0.0.1/32");
        using var balancer = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

        // Each try has new clients, because the proxies may not know of each other yet.
        var tries = 0;
        await Eventually.HoldsAsync("two clients each get the limit", async () =>
        {
            tries++;
            var first = await CountAdmittedAsync(balancer, $"2001:db8:1::{tries}");
            var second = await CountAdmittedAsync(balancer, $"2001:db8:2::{tries}");
            return first == Limit && second == Limit ? null : $"they got {first} and {second}";
        });
    }

    private static async Task ConfigureAsync(MeshHarness mesh, int port)
    {
        var limit = new { Name = "each", Key = (string[])["client-ip"], Limit, Window = "24h" };
        var service = new { Name = "api", Hosts = (string[])["*"] };
        var listener = new { Port = port, Protocol = "http", Services = new[] { service } };
        object[] entries =
        [
            new { Kind = "service-defaults", Name = "api", Protocol = "http" },
            new { Kind = "service-resolver", Name = "api", LoadBalancer = new { Policy = "round_robin" } },
            new { Kind = "rate-limit", Name = "api", Limits = new[] { limit } },
            new { Kind = "ingress-gateway", Name = "edge", Listeners = new[] { listener } },
        ];
        foreach (var entry in entries)
        {
            await mesh.Server.PutAsync("/v1/config", entry);
        }

        await mesh.Server.SetIntentionAsync("edge", "api", "allow");
    }

    private static async Task<int> CountAdmittedAsync(HttpClient balancer, string client)
    {
        var admitted = 0;
        for (var i = 0; i < Instances * Limit; i++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Headers = { { "X-Forwarded-For", client } } };
            using var response = await balancer.SendAsync(request);
            admitted += response.StatusCode == HttpStatusCode.OK ? 1 : 0;
        }

        return admitted;
    }
}
