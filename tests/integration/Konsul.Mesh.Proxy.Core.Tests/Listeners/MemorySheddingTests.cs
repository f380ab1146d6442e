using System.Net;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Gateways;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>A proxy at its limit closes the connections of the client that causes it, and reports what it does.</summary>
public sealed class MemorySheddingTests : LimitedEngineTestBase
{
    /// <summary>Only event loops count sockets.</summary>
    private ProxyEngineOptions CountingSockets => Limited with { EventLoops = 2 };

    [Theory]
    [InlineData("Fast")]
    [InlineData("Pipeline")]
    public async Task FirstLine_RefusesOnlyTheClientThatPilesUpCalls(string lane)
    {
        var (gateway, _) = await StartCallerAsync(Limited with { FastestLane = Enum.Parse<Lane>(lane) });
        var port = await gateway.AddIngressAsync(usesTls: false);
        await UseAsync(45);

        var transfers = (await SendAsync(port, Crowd, Transfer)).ConvertAll(client => client.ReadAsync());
        const int Refusals = Crowd - OpenCalls.MaxPerClient;
        await Eventually.TrueAsync(() => transfers.Count(response => response.IsCompleted) == Refusals, () => Budget.Calls.Refused);
        var bystander = new MessageStream(await ConnectAsync(Bystander, port));
        Assert.Equal(200, (await bystander.RequestAsync(Small))?.Status);
        await Eventually.TrueAsync(() => gateway.Engine.MemoryShortage is { Dropped: Refusals }, () => gateway.Engine.MemoryShortage);

        TransfersEnd.SetResult();
        var responses = await Task.WhenAll(transfers);
        Assert.Equal(OpenCalls.MaxPerClient, responses.Count(response => response?.Status == 200));
        Assert.Equal(Refusals, responses.Count(response => response is { Status: 503 } && response["x-konsul-response-flags"] == "OM"));
    }

    [Fact]
    public async Task Calls_BelowTheFirstLine_AreNotLimited()
    {
        var (web, port) = await StartCallerAsync(Limited);
        await UseAsync(42);

        var transfers = await SendAsync(port, Crowd, Transfer);
        await Eventually.TrueAsync(() => ListenerOf(web).Accepted == Crowd, () => ListenerOf(web));
        TransfersEnd.SetResult();

        Assert.All(await Task.WhenAll(transfers.Select(client => client.ReadAsync())), response => Assert.Equal(200, response?.Status));
    }

    [Fact]
    public async Task Shares_BehindALoadBalancer_GoByTheClientThatItNames()
    {
        var (gateway, _) = await StartCallerAsync(CountingSockets with { ProxyProtocolFrom = [IPNetwork.Parse("127.0.0.0/8")] });
        var port = await gateway.AddIngressAsync(usesTls: false);
        for (var i = 0; i < 850; i++)
        {
            var idle = Assert.Single(await SendAsync(port, 1, HeaderOf("192.0.2.1") + Small));
            Assert.Equal(200, (await idle.ReadAsync())?.Status);
        }

        await UseAsync(45);
        var newcomer = Assert.Single(await SendAsync(port, 1, HeaderOf("192.0.2.2") + Small));

        Assert.Equal(200, (await newcomer.ReadAsync())?.Status);
        Assert.Equal(1, gateway.Metrics.Bounds.Memory.Value);

        static string HeaderOf(string client) => $"PROXY TCP4 {client} 192.0.2.9 1000 80\r\n";
    }

    [Fact]
    public async Task OpenConnections_ThatHaveGrownToTheLimit_AreClosedForTheClientWithTheMost()
    {
        var (gateway, _) = await StartCallerAsync(CountingSockets);
        var port = await gateway.AddIngressAsync(usesTls: false);
        var bystander = new MessageStream(await ConnectAsync(Bystander, port));
        Assert.Equal(200, (await bystander.RequestAsync(Small))?.Status);
        for (var i = 0; i < 850; i++)
        {
            Assert.Equal(200, (await Assert.Single(await SendAsync(port, 1, Small)).ReadAsync())?.Status);
        }

        Usage.Bytes = 56 * MiB;
        await Eventually.TrueAsync(() => gateway.Metrics.Bounds.Memory.Value > 100, () => Budget.Reading);
        await UseAsync(23);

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
        await upload.WriteAsync("POST /upload?unread HTTP/1.1\r\nHost: app\r\nContent-Length: 100000000\r\n\r\nfirst"u8.ToArray());
        await UploadBegan.Task.WaitAsync(Eventually.DefaultTimeout);

        if (isShed)
        {
            await UseAsync(56);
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
    [InlineData(40, 1)]
    [InlineData(48, 0)]
    public async Task MemoryLimit_BelowTheMinimum_IsASettingError(int mebibytes, int expected)
    {
        var budget = new BufferBudget().Using(23, mebibytes);

        var proxy = Keep(await Sidecar.StartAsync(Certs, "web", Limited with { Buffers = budget }));

        Assert.Equal(expected, proxy.Engine.FindSettingErrors().Count(error => error.Kind == SettingError.Memory));
    }
}
