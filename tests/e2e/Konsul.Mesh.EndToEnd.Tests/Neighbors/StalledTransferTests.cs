using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>One client's transfers stall, and want more than a proxy's 256 MiB. The proxy survives and serves small calls.</summary>
[SupportedOSPlatform("linux")]
public sealed class StalledTransferTests : LimitedProxyTestBase
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sidecar_WithThousandsOfStalledTransfers_ServesNewConnections(bool areUploads)
    {
        var port = FreePorts.Next();
        await Mesh.AddSidecarAsync("api", "api", await StartAppAsync());
        await StartLimitedSidecarAsync("web", await StartAppAsync(), "http", "--upstream", $"api:{port}");
        await ServedAsync(CallAsync);

        for (var i = 0; i < 3000; i++)
        {
            var connection = Keep(await NeighborPorts.ConnectAsync(port, default));
            connection.Socket.SendBufferSize = Piece.Length / 4;
            _ = areUploads ? FillAsync(connection, StalledUpload, default) : SendGetAsync(connection, NeighborApp.Download, default);
        }

        await Task.Delay(FillTime);
        await AssertCallsSucceedAsync(CallAsync);

        async Task CallAsync(CancellationToken cancel) =>
            await GetAsync(Keep(await NeighborPorts.ConnectAsync(port, cancel)), NeighborApp.Echo, cancel);
    }

    [Fact]
    public async Task Ingress_WithStalledUploadsOnOpenHttp2Connections_ServesAnotherAddress()
    {
        var port = await StartLimitedIngressAsync();
        await ServedAsync(CallAsync);
        List<HttpClient> clients = [];
        while (clients.Count < 300)
        {
            clients.Add(Keep(CreateHttp2Client(port)));
            Assert.Equal(HttpStatusCode.OK, Keep(await clients[^1].GetAsync(NeighborApp.Echo)).StatusCode);
        }

        clients.ForEach(client => client.PostAsync(NeighborApp.Watch, new StreamedMessages((body, cancel) => FillAsync(body, [], cancel))));

        await Task.Delay(FillTime);
        await AssertCallsSucceedAsync(CallAsync);

        async Task CallAsync(CancellationToken cancel) =>
            await GetAsync(await ConnectTlsAsync(Bystander, port, "", cancel), NeighborApp.Echo, cancel);
    }

    private static HttpClient CreateHttp2Client(int port) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        ConnectCallback = async (_, cancel) => await UnfinishedHandshakes.ConnectAsync(Hoarder, port, cancel),
        SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
    })
    {
        BaseAddress = new Uri("https://app"),
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };
}
