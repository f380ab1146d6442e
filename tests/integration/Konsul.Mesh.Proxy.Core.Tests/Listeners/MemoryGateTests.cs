using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Gateways;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>One client's connections must not keep another's from being served.</summary>
public sealed class MemoryGateTests : IAsyncLifetime
{
    private const int MiB = 1024 * 1024;
    private const int Crowd = 40;
    private const string Hoarder = "127.0.0.2";
    private const string Bystander = "127.0.0.3";
    private const string Small = "GET /small HTTP/1.1\r\nHost: app\r\n\r\n";
    private const string Transfer = "GET /transfer HTTP/1.1\r\nHost: app\r\n\r\n";

    private readonly CertFactory _certs = new();
    private readonly BufferBudget _budget = new();
    private readonly FixedMemory _memory = new();
    private readonly PeriodicTimer _samples = new(TimeSpan.FromMilliseconds(5));
    private readonly TaskCompletionSource _transfersEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _uploadBegan = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<IDisposable> _clients = [];
    private readonly List<IAsyncDisposable> _running = [];
    private int _appPort;
    private Sidecar _api = null!;
    private Task _monitor = null!;

    private ProxyEngineOptions Limited => Sidecar.LongTimeouts with { Buffers = _budget };

    public async ValueTask InitializeAsync()
    {
        var monitor = new BufferMonitor(64 * MiB, _budget, _memory, _budget.Pool);
        monitor.Sample(TimeSpan.Zero);
        _monitor = SampleAsync(monitor);
        var app = await FakeApp.StartAsync(async context =>
        {
            await (context.Request.Path == "/transfer" ? _transfersEnd.Task : Task.CompletedTask);
            if (context.Request.Path == "/upload")
            {
                _uploadBegan.TrySetResult();
            }

            await context.Request.Body.CopyToAsync(Stream.Null);
            context.Response.ContentLength = 2;
            await context.Response.WriteAsync("ok");
        });
        _appPort = app.Port;
        _api = await Sidecar.ForAppAsync(_certs, "api", _appPort);
        _running.AddRange([_api, app]);
    }

    public async ValueTask DisposeAsync()
    {
        _transfersEnd.TrySetResult();
        _clients.ForEach(client => client.Dispose());
        foreach (var running in _running)
        {
            await running.DisposeAsync();
        }

        _samples.Dispose();
        await _monitor;
        _certs.Dispose();
    }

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

        _transfersEnd.SetResult();
        _budget.AddHeld(-held);
        foreach (var transfer in transfers)
        {
            Assert.Equal((200, 200), ((await transfer.ReadAsync())?.Status, (await transfer.ReadAsync())?.Status));
        }
    }

    [Fact]
    public async Task Parking_WithoutRoom_RefusesTheLargestFlowAndServesTheOthers()
    {
        var (web, port) = await StartCallerAsync(Limited);
        _budget.AddHeld(_budget.Size + (3 * MiB));

        var transfers = await SendAsync(port, 300, Transfer);
        var refusal = await await Task.WhenAny(transfers.Select(transfer => transfer.ReadAsync()));
        using var small = await MessageStream.ConnectAsync(port);
        await small.WriteAsync(Small);
        await Eventually.TrueAsync(() => ListenerOf(web).Accepted == 301, () => ListenerOf(web));
        _budget.AddHeld(-4 * MiB);

        Assert.Equal((503, "OM"), (refusal?.Status, refusal?["x-konsul-response-flags"]));
        Assert.Equal("the proxy is short of memory (OM)\n", refusal?.Body);
        Assert.Equal(200, (await small.ReadAsync())?.Status);
        Assert.InRange(ListenerOf(web).Refused, 100, 250);
        await Eventually.TrueAsync(() => web.Engine.MemoryShortage is { LimitBytes: 64 * MiB, Dropped: >= 100 }, () => ListenerOf(web));
    }

    [Fact]
    public async Task ParkedConnections_WhoseClientsReset_GiveTheirMemoryBack()
    {
        var (web, port) = await StartCallerAsync(Limited);
        var size = _budget.Size;
        _budget.AddHeld(2 * size);
        var clients = await Task.WhenAll(Enumerable.Range(0, Crowd).Select(_ => ConnectAsync(Hoarder, port)));
        await Eventually.TrueAsync(() => _budget.Size <= size - (Crowd * BufferBudget.KernelSocketCost), () => _budget.Size);

        Array.ForEach(clients, client => client.Socket.Close(timeout: 0));

        await Eventually.TrueAsync(() => (_budget.Size, _budget.Admission.Count) == (size, 0), () => ListenerOf(web));
    }

    [Fact]
    public async Task TcpConnections_ThatWereParked_RelayTheirFirstBytesAndThenTheRest()
    {
        using var echo = TcpEcho.Start();
        var db = Keep(await Sidecar.ForAppAsync(_certs, "db", echo.Port, ServiceProtocol.Tcp));
        var web = Keep(await Sidecar.StartAsync(_certs, "web", Limited));
        var port = await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.InboundPort));
        var held = 2 * _budget.Size;
        _budget.AddHeld(held);
        var clients = await SendAsync(port, Crowd, "first ");
        await Eventually.TrueAsync(() => web.Engine.Describe().Listeners.Single().Accepted == Crowd, () => web.Engine.Describe());

        await Task.WhenAll(clients.Select(client => client.WriteAsync("second\n")));
        _budget.AddHeld(-held);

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
        var gateway = Keep(await Sidecar.StartAsync(_certs, "border", Limited, new ExternalIdentities(_certs)));
        await (isMeshGateway
            ? SniPassthroughTests.LeadAsync(_certs, gateway, "billing", await StartBillingSidecarAsync())
            : TerminatingTests.OpenAsync(_certs, gateway, _appPort, new OutsideRules(), ServiceProtocol.Http));
        var web = Keep(await Sidecar.StartAsync(_certs, "web"));
        using var client = Sidecar.Client(await web.AddUpstreamAsync("billing", ServiceProtocol.Http, ("g", gateway.InboundPort)));
        var held = 2 * _budget.Size;
        _budget.AddHeld(held);

        var call = client.GetStringAsync("/small");
        await Eventually.TrueAsync(() => gateway.Engine.MemoryShortage is { Waiting: > 0, Dropped: 0 }, () => call.Status);
        _budget.AddHeld(-held);

        Assert.Equal("ok", await call);
        await Eventually.TrueAsync(() => gateway.Engine.MemoryShortage is null, () => gateway.Engine.MemoryShortage);

        async Task<int> StartBillingSidecarAsync() => Keep(await Sidecar.ForAppAsync(_certs, "billing", _appPort)).InboundPort;
    }

    [Theory]
    [InlineData(false, 50, Hoarder)]
    [InlineData(false, 100, Hoarder)]
    [InlineData(true, 0, Bystander)]
    [InlineData(true, 50, Bystander)]
    [InlineData(true, 100, Bystander)]
    public async Task Ingress_WithUnfinishedHandshakes_ServesAnotherClient(bool isLimited, int helloPercent, string source)
    {
        var (gateway, _) = await StartCallerAsync(isLimited ? Limited : Sidecar.LongTimeouts);
        var port = await gateway.AddIngressAsync(usesTls: true);
        _clients.Add(await UnfinishedHandshakes.OpenAsync(Hoarder, port, 520, helloPercent));

        await using var tls = new SslStream(await ConnectAsync(source, port), false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync("app").WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(200, (await new MessageStream(tls).RequestAsync(Small))?.Status);
    }

    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Sidecar_WithUnfinishedHandshakes_ServesAPeer(int helloPercent)
    {
        var (_, port) = await StartCallerAsync(Sidecar.LongTimeouts);
        _clients.Add(await UnfinishedHandshakes.OpenAsync("127.0.0.1", _api.InboundPort, 520, helloPercent));

        using var client = await MessageStream.ConnectAsync(port);

        Assert.Equal(200, (await client.RequestAsync(Small).WaitAsync(Eventually.DefaultTimeout))?.Status);
    }

    [Fact]
    public async Task Sidecar_UnderALimit_BeginsOnlySomeHandshakesOfOneAddress()
    {
        var limited = Keep(await Sidecar.ForAppAsync(_certs, "api", _appPort, options: Limited));
        var web = Keep(await Sidecar.StartAsync(_certs, "web"));
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", limited.InboundPort));
        _clients.Add(await UnfinishedHandshakes.OpenAsync(Hoarder, limited.InboundPort, 400, helloPercent: 100));

        await Eventually.TrueAsync(() => ListenerOf(limited) is { Accepted: 400, OpenConnections: < 150 }, () => ListenerOf(limited));
        using var client = await MessageStream.ConnectAsync(port);

        Assert.Equal(200, (await client.RequestAsync(Small))?.Status);
    }

    [Fact]
    public async Task Http2Upload_AtAGatewayWithoutRoom_WaitsAndIsNotRefused()
    {
        var (gateway, _) = await StartCallerAsync(Limited with { FastestLane = Lane.Fast });
        using var client = Sidecar.Client(await gateway.AddIngressAsync(usesTls: false));
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        Assert.Equal("ok", await client.GetStringAsync("/small"));
        var held = 2 * _budget.Size;
        _budget.AddHeld(held);

        var upload = client.PostAsync("/upload", new ByteArrayContent(new byte[100_000]));
        await Eventually.TrueAsync(() => _budget.Admission.Count == 1, () => upload.Status);
        _budget.AddHeld(-held);

        using var response = await upload;
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Fact]
    public async Task Shares_BehindALoadBalancer_GoByTheClientThatItNames()
    {
        var (gateway, _) = await StartCallerAsync(Limited with { ProxyProtocolFrom = [IPNetwork.Parse("127.0.0.0/8")] });
        var port = await gateway.AddIngressAsync(usesTls: false);
        for (var i = 0; i < 850; i++)
        {
            var idle = Assert.Single(await SendAsync(port, 1, HeaderOf("192.0.2.1") + Small));
            Assert.Equal(200, (await idle.ReadAsync())?.Status);
        }

        _memory.Bytes = 48 * MiB;
        await Eventually.TrueAsync(() => _budget.IsFull, () => _budget.Size);
        var newcomer = Assert.Single(await SendAsync(port, 1, HeaderOf("192.0.2.2") + Small));

        Assert.Equal(200, (await newcomer.ReadAsync())?.Status);
        Assert.Equal(1, gateway.Metrics.Bounds.Memory.Value);

        static string HeaderOf(string client) => $"PROXY TCP4 {client} 192.0.2.9 1000 80\r\n";
    }

    [Fact]
    public async Task OpenConnections_ThatHaveGrownToTheLimit_AreClosedForTheClientWithTheMost()
    {
        var (gateway, _) = await StartCallerAsync(Limited);
        var port = await gateway.AddIngressAsync(usesTls: false);
        var bystander = new MessageStream(await ConnectAsync(Bystander, port));
        Assert.Equal(200, (await bystander.RequestAsync(Small))?.Status);
        for (var i = 0; i < 850; i++)
        {
            Assert.Equal(200, (await Assert.Single(await SendAsync(port, 1, Small)).ReadAsync())?.Status);
        }

        _memory.Bytes = 56 * MiB;
        await Eventually.TrueAsync(() => gateway.Metrics.Bounds.Memory.Value > 100, () => _budget.Size);
        _memory.Bytes = 23 * MiB;

        Assert.Equal(200, (await bystander.RequestAsync(Small))?.Status);
    }

    [Theory]
    [InlineData("Fast", true, "OM")]
    [InlineData("Pipeline", true, "OM")]
    [InlineData("Fast", false, "DC")]
    [InlineData("Pipeline", false, "DC")]
    public async Task Upload_ThatIsReset_IsFlaggedForWhoeverResetIt(string lane, bool isShed, string flag)
    {
        var (web, port) = await StartCallerAsync(Limited with { FastestLane = Enum.Parse<Lane>(lane), EventLoops = 1 });
        var upload = await ConnectAsync(Hoarder, port);
        await upload.WriteAsync("POST /upload HTTP/1.1\r\nHost: app\r\nContent-Length: 100000000\r\n\r\nfirst"u8.ToArray());
        await _uploadBegan.Task.WaitAsync(Eventually.DefaultTimeout);

        if (isShed)
        {
            _budget.AddHeld(64 * MiB);
            await Assert.ThrowsAsync<IOException>(() => upload.WriteAsync(new byte[50 * MiB]).AsTask());
        }
        else
        {
            upload.Socket.Close(timeout: 0);
        }

        await Eventually.TrueAsync(() => Requests().Count > 0, Requests);
        Assert.Contains($"\"{flag}\"", Assert.Single(Requests()), StringComparison.Ordinal);

        List<string> Requests() => web.MetricLines("konsul_mesh_requests_total");
    }

    [Theory]
    [InlineData(32, 1)]
    [InlineData(40, 0)]
    public async Task MemoryLimit_BelowTheMinimum_IsASettingError(int mebibytes, int expected)
    {
        var budget = new BufferBudget();
        budget.Resize(mebibytes * MiB, otherBytes: 23 * MiB);

        var proxy = Keep(await Sidecar.StartAsync(_certs, "web", Limited with { Buffers = budget }));

        Assert.Equal(expected, proxy.Engine.FindSettingErrors().Count(error => error.Kind == SettingError.Memory));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LoadBalancer_ThatStallsInItsHeaders_DelaysNoOtherConnection(bool isLimited)
    {
        var options = (isLimited ? Limited : Sidecar.LongTimeouts) with { ProxyProtocolFrom = [IPNetwork.Parse("127.0.0.0/8")] };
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

    private static ListenerDescription ListenerOf(Sidecar proxy) => proxy.Engine.Describe().Listeners.Single();

    private async Task SampleAsync(BufferMonitor monitor)
    {
        while (await _samples.WaitForNextTickAsync())
        {
            monitor.Sample(TimeSpan.Zero);
        }
    }

    /// <summary>Leaves room only for what overtakes the queue.</summary>
    /// <returns>The bytes that it holds.</returns>
    private long Fill()
    {
        var held = _budget.Size * 13 / 16;
        _budget.AddHeld(held);
        return held;
    }

    private Sidecar Keep(Sidecar proxy)
    {
        _running.Insert(0, proxy);
        return proxy;
    }

    private async Task<(Sidecar Proxy, int Port)> StartCallerAsync(ProxyEngineOptions options)
    {
        var web = Keep(await Sidecar.StartAsync(_certs, "web", options));
        return (web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
    }

    private async Task<NetworkStream> ConnectAsync(string source, int port)
    {
        var connection = await UnfinishedHandshakes.ConnectAsync(source, port, CancellationToken.None);
        lock (_clients)
        {
            _clients.Add(connection);
        }

        return connection;
    }

    private async Task<List<MessageStream>> SendAsync(int port, int connections, string text)
    {
        List<MessageStream> clients = [];
        while (clients.Count < connections)
        {
            var connection = await ConnectAsync(Hoarder, port);
            await connection.WriteAsync(Encoding.ASCII.GetBytes(text));
            clients.Add(new MessageStream(connection));
        }

        return clients;
    }

    private sealed class FixedMemory : IProcessMemory
    {
        public long Bytes { get; set; } = 23 * MiB;

        public long PrivateBytes() => Bytes;

        public long SharedBytes() => 0;

        public void ReleaseUnused()
        {
            // The tests set the size themselves.
        }
    }
}
