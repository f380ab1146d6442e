using System.Collections.Concurrent;
using System.Runtime.Versioning;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>
/// One client opens thousands of idle connections to a proxy with 256 MiB, and then starts a stalled transfer on all of them at once. The
/// proxy survives and serves another client.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class WakingConnectionTests : LimitedProxyTestBase
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Ingress_WhoseTlsConnectionsAllWake_ServesAnotherAddress(bool areUploads)
    {
        var port = await StartLimitedIngressAsync();

        await VerifyAsync(
            areUploads, cancel => ConnectTlsAsync(Hoarder, port, "", cancel), cancel => ConnectTlsAsync(Bystander, port, "", cancel));
    }

    [Theory]
    [InlineData("true", false)]
    [InlineData("true", true)]
    [InlineData("false", false)]
    [InlineData("false", true)]
    public async Task Sidecar_WhoseTcpConnectionsAllWake_ServesAnotherPeer(string kmux, bool areUploads)
    {
        await StartLimitedSidecarAsync("api", await StartAppAsync(), "tcp");
        var (hoarder, bystander) = (await AddCallerAsync("hoarder", "--kmux", kmux), await AddCallerAsync("bystander", "--kmux", kmux));

        await VerifyAsync(areUploads, cancel => ConnectAsync(hoarder, cancel), cancel => ConnectAsync(bystander, cancel));

        async Task<Stream> ConnectAsync(int port, CancellationToken cancel)
        {
            var connection = Keep(await NeighborPorts.ConnectAsync(port, cancel));
            connection.Socket.SendBufferSize = Piece.Length / 4;
            return connection;
        }
    }

    private async Task VerifyAsync(
        bool areUploads, Func<CancellationToken, Task<Stream>> connectHoarder, Func<CancellationToken, Task<Stream>> connectBystander)
    {
        ConcurrentQueue<Stream> idle = new();
        await ServedAsync(OpenIdleAsync);
        await ServedAsync(CallAsync);

        // The last batch of 50 may begin just below the count.
        Assert.InRange(await HoardAsync(2000, OpenIdleAsync), 300, 2049);

        foreach (var connection in idle)
        {
            _ = TryAsync(cancel =>
                areUploads ? FillAsync(connection, StalledUpload, cancel) : SendGetAsync(connection, NeighborApp.Download, cancel));
        }

        await Task.Delay(FillTime);
        await AssertCallsSucceedAsync(CallAsync);

        async Task CallAsync(CancellationToken cancel) => await GetAsync(await connectBystander(cancel), NeighborApp.Echo, cancel);

        async Task OpenIdleAsync(CancellationToken cancel)
        {
            var connection = await connectHoarder(cancel);
            await GetAsync(connection, NeighborApp.Echo, cancel);
            idle.Enqueue(connection);
        }
    }
}
