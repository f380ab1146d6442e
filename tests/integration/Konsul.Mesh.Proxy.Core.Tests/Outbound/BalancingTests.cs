using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

public sealed class BalancingTests
{
    private const string Name = "api.default.dc1";
    private readonly CertFactory _certs = new();

    [Fact]
    public async Task Requests_WithTheCookieThatTheFirstAnswerSet_StayWithOneInstanceOnAnyProxy()
    {
        await using var one = await FakeApp.SayingAsync("one");
        await using var two = await FakeApp.SayingAsync("two");
        await using var three = await FakeApp.SayingAsync("three");
        await using var api1 = await Sidecar.ForAppAsync(_certs, "api", one.Port);
        await using var api2 = await Sidecar.ForAppAsync(_certs, "api", two.Port);
        await using var api3 = await Sidecar.ForAppAsync(_certs, "api", three.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        await using var shop = await Sidecar.StartAsync(_certs, "shop");
        var balancing = new Balancing
        {
            Algorithm = BalancingAlgorithm.Maglev,
            Hash = [new HashRule(HashSource.Cookie, "stick") { CookieTtl = TimeSpan.Zero }],
        };
        var clients = new List<HttpClient>();
        foreach (var sidecar in new[] { web, shop })
        {
            var port = await sidecar.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api1.InboundPort), ("b", api2.InboundPort), ("c", api3.InboundPort));
            await sidecar.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Name, s.Clusters[Name] with { Balancing = balancing }) });
            clients.Add(Sidecar.Client(port, h => h.UseCookies = false));
        }

        for (var user = 0; user < 5; user++)
        {
            using var first = await clients[0].GetAsync("/");
            var cookie = Assert.Single(first.Headers.GetValues("Set-Cookie")).Split(';')[0];
            var instance = await first.Content.ReadAsStringAsync();
            foreach (var client in clients)
            {
                using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Headers = { { "Cookie", cookie } } };
                using var next = await client.SendAsync(request);
                Assert.Equal(instance, await next.Content.ReadAsStringAsync());
                Assert.False(next.Headers.Contains("Set-Cookie"));
            }
        }

        clients.ForEach(c => c.Dispose());
    }

    [Fact]
    public async Task Requests_WhileTheClusterHasNoInstance_GoToItsFailoverAndComeBack()
    {
        await using var near = await FakeApp.SayingAsync("near");
        await using var far = await FakeApp.SayingAsync("far");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", near.Port);
        await using var backup = await Sidecar.ForAppAsync(_certs, "backup", far.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        await web.AddUpstreamAsync("backup", ServiceProtocol.Http, ("a", backup.InboundPort));
        await web.MustApplyAsync(s => s with
        {
            Clusters = s.Clusters.SetItem(Name, s.Clusters[Name] with { Failover = ["unknown.default.dc1", "backup.default.dc1"] }),
        });
        Assert.Equal("near", await client.GetStringAsync("/"));

        await web.SetEndpointsAsync("api");
        Assert.Equal("far", await client.GetStringAsync("/"));

        await web.SetEndpointsAsync("api", ("dead", FreePorts.Closed));
        Assert.Equal("far", await client.GetStringAsync("/"));

        await web.SetEndpointsAsync("api", ("a", api.InboundPort));
        Assert.Equal("near", await client.GetStringAsync("/"));
    }
}
