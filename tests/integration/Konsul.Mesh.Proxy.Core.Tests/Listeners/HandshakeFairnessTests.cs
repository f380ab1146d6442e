using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Gateways;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>One client's unfinished handshakes must not delay another's.</summary>
public sealed class HandshakeFairnessTests : LimitedEngineTestBase
{
    [Theory]
    [InlineData(false, 50, Hoarder)]
    [InlineData(false, 100, Hoarder)]
    [InlineData(true, 0, Bystander)]
    [InlineData(true, 50, Bystander)]
    [InlineData(true, 100, Bystander)]
    public async Task Ingress_WithUnfinishedHandshakes_ServesAnotherClient(bool isLimited, int helloPercent, string source)
    {
        var (gateway, _) = await StartCallerAsync(isLimited ? Limited : Sidecar.Unlimited);
        var port = await gateway.AddIngressAsync(usesTls: true);
        Clients.Add(await UnfinishedHandshakes.OpenAsync(Hoarder, port, 520, helloPercent));

        await using var tls = new SslStream(await ConnectAsync(source, port), false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync("app").WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(200, (await new MessageStream(tls).RequestAsync(Small))?.Status);
    }

    /// <summary>Without a memory limit. Under one, the peer would be refused, because its address has used up its share.</summary>
    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Sidecar_WithUnfinishedHandshakes_ServesAPeer(int helloPercent)
    {
        var api = Keep(await Sidecar.ForAppAsync(Certs, "api", AppPort, options: Sidecar.Unlimited));
        var web = Keep(await Sidecar.StartAsync(Certs, "web"));
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        Clients.Add(await UnfinishedHandshakes.OpenAsync("127.0.0.1", api.InboundPort, 520, helloPercent));

        using var client = await MessageStream.ConnectAsync(port);

        Assert.Equal(200, (await client.RequestAsync(Small).WaitAsync(Eventually.DefaultTimeout))?.Status);
    }

    [Fact]
    public async Task Sidecar_UnderALimit_BeginsOnlySomeHandshakesOfOneAddress()
    {
        var limited = Keep(await Sidecar.ForAppAsync(Certs, "api", AppPort, options: Limited));
        var web = Keep(await Sidecar.StartAsync(Certs, "web"));
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", limited.InboundPort));
        Clients.Add(await UnfinishedHandshakes.OpenAsync(Hoarder, limited.InboundPort, 400, helloPercent: 100));

        await Eventually.TrueAsync(() => ListenerOf(limited) is { Accepted: 400, OpenConnections: < 300 }, () => ListenerOf(limited));
        using var client = await MessageStream.ConnectAsync(port);

        Assert.Equal(200, (await client.RequestAsync(Small))?.Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LoadBalancer_ThatStallsInItsHeaders_DelaysNoOtherConnection(bool isLimited)
    {
        var options = (isLimited ? Limited : Sidecar.Unlimited) with { ProxyProtocolFrom = [IPNetwork.Parse("127.0.0.0/8")] };
        var (gateway, _) = await StartCallerAsync(options);
        var port = await gateway.AddIngressAsync(usesTls: false);
        await SendAsync(port, Crowd, "PROXY TCP4 192.0.2.1 ");

        var whole = Assert.Single(await SendAsync(port, 1, "PROXY TCP4 192.0.2.2 192.0.2.9 1000 80\r\n" + Small));

        Assert.Equal(200, (await whole.ReadAsync())?.Status);
    }

    [Fact]
    public async Task QueuedHandshakes_WhoseClientsHaveLeft_TakeNoTurn()
    {
        var (gateway, _) = await StartCallerAsync(Sidecar.LongTimeouts with { MaxHandshakesPerSecond = 1 });
        var port = await gateway.AddIngressAsync(usesTls: true);
        (await UnfinishedHandshakes.OpenAsync(Hoarder, port, 200, helloPercent: 100)).Dispose();

        await using var tls = new SslStream(await ConnectAsync(Hoarder, port), false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync("app").WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(200, (await new MessageStream(tls).RequestAsync(Small))?.Status);
    }
}
