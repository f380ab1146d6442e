using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

public sealed class LimitTests
{
    private const string Name = "api.default.dc1";
    private readonly CertFactory _certs = new();

    [Fact]
    public async Task Request_PastTheLimitOfRequests_IsRefusedWithItsReason()
    {
        var release = new TaskCompletionSource();
        var arrived = new TaskCompletionSource();
        await using var app = await FakeApp.StartAsync(_ =>
        {
            arrived.TrySetResult();
            return release.Task;
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        await LimitAsync(web, new CircuitLimits { MaxConcurrentRequests = 1 });

        var first = client.GetAsync("/");
        await arrived.Task;
        using var second = await client.GetAsync("/");
        release.SetResult();

        await ShowsOverflowAsync(second, $"circuit breaker open: too many requests to {Name} (UO)\n");
        using var done = await first;
        Assert.Equal(HttpStatusCode.OK, done.StatusCode);
        await Eventually.HoldsAsync("the place is given back, once the answer was sent", async () =>
        {
            using var third = await client.GetAsync("/");
            return third.StatusCode == HttpStatusCode.OK;
        });
    }

    [Fact]
    public async Task Request_ThatMayNotWaitForAConnection_IsRefusedWithItsReason()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        await LimitAsync(web, new CircuitLimits { MaxPendingRequests = 0 });

        using var refused = await client.GetAsync("/");

        await ShowsOverflowAsync(refused, $"circuit breaker open: too many pending requests to {Name} (UO)\n");
    }

    [Fact]
    public async Task TcpConnection_PastTheLimitOfConnections_IsClosed()
    {
        using var echo = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("a", api.InboundPort));
        await LimitAsync(web, new CircuitLimits { MaxConnections = 1 });
        using var first = new TcpClient("127.0.0.1", port);
        await TcpEcho.RoundTripAsync(first, "hello");

        using var second = new TcpClient("127.0.0.1", port);

        Assert.Equal("", await TcpEcho.ReadToEndAsync(second));
        await TcpEcho.RoundTripAsync(first, "still here");
    }

    private static Task LimitAsync(Sidecar web, CircuitLimits limits) =>
        web.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Name, s.Clusters[Name] with { Limits = limits }) });

    private static async Task ShowsOverflowAsync(HttpResponseMessage response, string body)
    {
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Equal("UO", Assert.Single(response.Headers.GetValues("x-konsul-response-flags")));
        Assert.Equal(body, await response.Content.ReadAsStringAsync());
    }
}
