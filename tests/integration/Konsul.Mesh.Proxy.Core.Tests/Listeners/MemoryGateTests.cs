using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Gateways;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>One client's parked connections must not keep another's from being served.</summary>
public sealed class MemoryGateTests : LimitedEngineTestBase
{
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task SmallCalls_BehindParkedTransfers_AreServedAndSoAreTheTransfersLater(int eventLoops)
    {
        var (_, port) = await StartCallerAsync(Limited with { EventLoops = eventLoops });
        var held = Fill();
        var transfers = await SendAsync(port, Crowd, Transfer + Small);

        for (var i = 0; i < 20; i++)
        {
            using var small = await MessageStream.ConnectAsync(port);
            Assert.Equal(200, (await small.RequestAsync(Small))?.Status);
        }

        TransfersEnd.SetResult();
        Budget.AddHeld(-held);
        foreach (var transfer in transfers)
        {
            Assert.Equal((200, 200), ((await transfer.ReadAsync())?.Status, (await transfer.ReadAsync())?.Status));
        }
    }

    [Fact]
    public async Task Parking_WithoutRoom_RefusesTheLargestFlowAndServesTheOthers()
    {
        var (web, port) = await StartCallerAsync(Limited);
        Budget.AddHeld(Budget.Size + (3 * MiB));

        var transfers = await SendAsync(port, 300, Transfer);

        // A connection that is refused before the gate has seen its request gets a reset instead.
        var replies = Task.WhenEach(transfers.Select(transfer => transfer.ReadAsync()));
        var refusal = await replies.Select(async (reply, _, _) => await reply).FirstAsync(reply => reply is not null);
        using var small = await MessageStream.ConnectAsync(port);
        await small.WriteAsync(Small);
        await Eventually.TrueAsync(() => ListenerOf(web).Accepted == 301, () => ListenerOf(web));
        Budget.AddHeld(-4 * MiB);

        Assert.Equal((503, "OM"), (refusal?.Status, refusal?["x-konsul-response-flags"]));
        Assert.Equal("the proxy is short of memory (OM)\n", refusal?.Body);
        Assert.Equal(200, (await small.ReadAsync())?.Status);
        Assert.InRange(ListenerOf(web).Refused, 100, 250);
        await Eventually.TrueAsync(() => web.Engine.MemoryShortage is { LimitBytes: 64 * MiB, Dropped: >= 100 }, () => ListenerOf(web));
    }

    [Theory]
    [InlineData("POST /upload HTTP/1.1\r\nHost: api\r\nContent-Length: 1000000\r\n\r\n", true)]
    [InlineData(Transfer, false)]
    public async Task Parking_CountsTheBodiesThatMayStillArrive(string head, bool refuses)
    {
        // This leaves 4 MiB to wait in, which hold 400 sockets, but not their receive buffers of 16 KiB.
        var (web, port) = await StartCallerAsync(Limited);
        Budget.AddHeld(Budget.Size - (2 * MiB));

        for (var sent = 20; sent <= 400; sent += 20)
        {
            await SendAsync(port, 20, head);
            await Eventually.TrueAsync(() => ListenerOf(web).Accepted == sent, () => ListenerOf(web));
        }

        Assert.Equal(refuses, ListenerOf(web).Refused > 100);
    }

    [Fact]
    public async Task ParkedConnections_AreRefused_OnceTheProcessNeedsTheirMemory()
    {
        var (web, port) = await StartCallerAsync(Limited);
        var held = Fill();
        await SendAsync(port, 600, Transfer);
        await Eventually.TrueAsync(() => web.Engine.MemoryShortage is { Waiting: > 500, Dropped: 0 }, () => ListenerOf(web));

        // The parked sockets hold over 2 MiB. Without them, this leaves 5 MiB of the limit, where the proxy keeps 4 free.
        Usage.Bytes = (58 * MiB) - held;

        await Eventually.TrueAsync(() => ListenerOf(web).Refused > 300, () => ListenerOf(web));
    }

    [Fact]
    public async Task ParkedConnections_WhoseClientsReset_GiveTheirMemoryBack()
    {
        var (web, port) = await StartCallerAsync(Limited);
        var size = Budget.Size;
        Budget.AddHeld(2 * size);
        var clients = await Task.WhenAll(Enumerable.Range(0, Crowd).Select(_ => ConnectAsync(Hoarder, port)));
        await Eventually.TrueAsync(() => Budget.Size <= size - (Crowd * BufferBudget.KernelSocketCost), () => Budget.Size);

        Array.ForEach(clients, client => client.Socket.Close(timeout: 0));

        await Eventually.TrueAsync(() => (Budget.Size, Budget.Admission.Count) == (size, 0), () => ListenerOf(web));
    }

    [Fact]
    public async Task TcpConnections_ThatWereParked_RelayTheirFirstBytesAndThenTheRest()
    {
        using var echo = TcpEcho.Start();
        var db = Keep(await Sidecar.ForAppAsync(Certs, "db", echo.Port, ServiceProtocol.Tcp));
        var web = Keep(await Sidecar.StartAsync(Certs, "web", Limited));
        var port = await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.InboundPort));
        var held = 2 * Budget.Size;
        Budget.AddHeld(held);
        var clients = await SendAsync(port, Crowd, "first ");
        await Eventually.TrueAsync(() => web.Engine.Describe().Listeners.Single().Accepted == Crowd, () => web.Engine.Describe());

        await Task.WhenAll(clients.Select(client => client.WriteAsync("second\n")));
        Budget.AddHeld(-held);

        foreach (var client in clients)
        {
            Assert.StartsWith("first second", await client.UntilAsync("\n"), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PeerConnection_AtAGatewayWithoutRoom_IsParkedAndThenServed(bool isMeshGateway)
    {
        var gateway = Keep(await Sidecar.StartAsync(Certs, "border", Limited, new ExternalIdentities(Certs)));
        await (isMeshGateway
            ? SniPassthroughTests.LeadAsync(Certs, gateway, "billing", await StartBillingSidecarAsync())
            : TerminatingTests.OpenAsync(Certs, gateway, AppPort, new OutsideRules(), ServiceProtocol.Http));
        var web = Keep(await Sidecar.StartAsync(Certs, "web"));
        using var client = Sidecar.Client(await web.AddUpstreamAsync("billing", ServiceProtocol.Http, ("g", gateway.InboundPort)));
        var held = 2 * Budget.Size;
        Budget.AddHeld(held);

        var call = client.GetStringAsync("/small");
        await Eventually.TrueAsync(() => gateway.Engine.MemoryShortage is { Waiting: > 0, Dropped: 0 }, () => call.Status);
        Budget.AddHeld(-held);

        Assert.Equal("ok", await call);
        await Eventually.TrueAsync(() => gateway.Engine.MemoryShortage is null, () => gateway.Engine.MemoryShortage);

        async Task<int> StartBillingSidecarAsync() => Keep(await Sidecar.ForAppAsync(Certs, "billing", AppPort)).InboundPort;
    }

    [Fact]
    public async Task Http2Uploads_AtAGatewayWithoutRoom_WaitAndAreNotRefused()
    {
        var (gateway, _) = await StartCallerAsync(Limited with { FastestLane = Lane.Fast });
        using var client = Sidecar.Client(await gateway.AddIngressAsync(usesTls: false));
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        Assert.Equal("ok", await client.GetStringAsync("/small"));
        await gateway.EndedAsync(1);

        // This lets only a few overtake, but stays below the level at which a socket whose body piles up is reset.
        var held = Budget.Size + MiB;
        Budget.AddHeld(held);

        var uploads = Enumerable.Range(0, 15).Select(_ => client.PostAsync("/transfer", new ByteArrayContent(new byte[20_000]))).ToList();
        await Eventually.TrueAsync(() => Budget.Admission.Count > 0, () => uploads.Count(upload => upload.IsCompleted));
        Budget.AddHeld(-held);
        TransfersEnd.SetResult();

        Assert.All(await Task.WhenAll(uploads), response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
    }
}
