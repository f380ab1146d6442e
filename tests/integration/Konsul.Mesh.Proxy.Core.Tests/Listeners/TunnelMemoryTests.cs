using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>A proxy that is full of tunnels takes no more of them, so that it can still serve those that it has.</summary>
public sealed class TunnelMemoryTests : LimitedEngineTestBase
{
    private const string Upgrade = "GET / HTTP/1.1\r\nHost: app\r\nConnection: Upgrade\r\nUpgrade: own\r\n\r\n";

    /// <summary>Their sockets take over an eighth of the limit, so that they count as the cause of a shortage.</summary>
    private const int ManyTunnels = 850;

    private static readonly ProxyEngineOptions Unlimited = Sidecar.Unlimited with { UseKmux = true };

    /// <summary>Only event loops count sockets.</summary>
    private ProxyEngineOptions CountingSockets => Limited with { EventLoops = 1, UseKmux = true };

    [Fact]
    public async Task Upgrade_ToAFullDestination_IsRefusedUntilAnotherTunnelEnds()
    {
        await using var app = await StartAppAsync();
        var (api, _, port) = await StartPairAsync(app.Port, source: Unlimited, destination: CountingSockets);
        var tunnels = await FillWithTunnelsAsync(port);

        Assert.Equal(503, await StatusOfUpgradeAsync(port));

        tunnels[0].EndSending();
        await Eventually.TrueAsync(() => api.RequestsIn(Lane.Pipeline) == 1, () => "the tunnel is open");
        Assert.Equal(101, await StatusOfUpgradeAsync(port));
    }

    [Fact]
    public async Task Upgrades_AtAFullSource_CountAsOpenCalls()
    {
        await using var app = await StartAppAsync();
        var (_, _, port) = await StartPairAsync(app.Port, source: CountingSockets, destination: Unlimited);
        await FillWithTunnelsAsync(port);

        for (var opened = 0; opened < OpenCalls.MaxPerClient; opened++)
        {
            Assert.Equal(101, await StatusOfUpgradeAsync(port));
        }

        Assert.Equal(503, await StatusOfUpgradeAsync(port));
    }

    private static Task<FakeApp> StartAppAsync() => FakeApp.StartAsync(async http =>
    {
        await using var tunnel = await http.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
        await tunnel.CopyToAsync(Stream.Null, bufferSize: 16, http.RequestAborted);
    });

    private async Task<(Sidecar Api, Sidecar Web, int Port)> StartPairAsync(
        int appPort, ProxyEngineOptions source, ProxyEngineOptions destination)
    {
        var api = Keep(await Sidecar.ForAppAsync(Certs, "api", appPort, ServiceProtocol.Http, destination));
        var web = Keep(await Sidecar.StartAsync(Certs, "web", source));
        return (api, web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
    }

    private async Task<List<MessageStream>> FillWithTunnelsAsync(int port)
    {
        List<MessageStream> tunnels = [];
        while (tunnels.Count < ManyTunnels)
        {
            tunnels.AddRange(await SendAsync(port, 1, Upgrade));
            Assert.Equal(101, (await tunnels[^1].ReadAsync())?.Status);
        }

        await UseAsync(45);
        return tunnels;
    }

    private async Task<int?> StatusOfUpgradeAsync(int port)
    {
        var client = Assert.Single(await SendAsync(port, 1, Upgrade));
        return (await client.ReadAsync())?.Status;
    }
}
