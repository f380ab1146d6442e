using System.Runtime.Versioning;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>One client opens more idle connections than fit into a proxy's 64 MiB. The proxy survives and serves another client.</summary>
[SupportedOSPlatform("linux")]
public sealed class IdleConnectionTests(ITestOutputHelper output) : LimitedProxyTestBase(ProxyLimits.SmallSidecarMebibytes)
{
    [Theory]
    [InlineData("false", 2000)]
    [InlineData("true", 8000)]
    public async Task Sidecar_WithIdleTcpConnections_ServesAnotherPeer(string kmux, int count)
    {
        await StartLimitedSidecarAsync("api", Mesh.Keep(TcpEcho.Start()).Port, "tcp");
        var (hoarder, bystander) = (await AddCallerAsync("hoarder", "--kmux", kmux), await AddCallerAsync("bystander", "--kmux", kmux));

        await VerifyAsync(count, cancel => EchoAsync(hoarder, cancel), cancel => EchoAsync(bystander, cancel));

        async Task EchoAsync(int port, CancellationToken cancel)
        {
            var connection = Keep(await NeighborPorts.ConnectAsync(port, cancel));
            await connection.WriteAsync(new byte[1], cancel);
            await connection.ReadExactlyAsync(new byte[1], cancel);
        }
    }

    [Fact]
    public async Task Sidecar_WithIdleEventStreams_ServesAnotherPeer()
    {
        await StartLimitedSidecarAsync("api", await StartAppAsync(), "http");
        var (hoarder, bystander) = (await AddCallerAsync("hoarder"), await AddCallerAsync("bystander"));

        await VerifyAsync(
            8000, cancel => CallAsync(hoarder, NeighborApp.Watch, cancel), cancel => CallAsync(bystander, NeighborApp.Echo, cancel));

        async Task CallAsync(int port, string path, CancellationToken cancel) =>
            await GetAsync(Keep(await NeighborPorts.ConnectAsync(port, cancel)), path, cancel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Ingress_WithIdleTlsConnections_ServesAnotherAddress(bool isBehindBalancer)
    {
        const string Balancer = "127.0.0.9";
        var port = await StartLimitedIngressAsync("--proxy-protocol-from", $"{Balancer}/32");

        await VerifyAsync(
            2000, cancel => CallAsync(Hoarder, NeighborApp.Watch, cancel), cancel => CallAsync(Bystander, NeighborApp.Echo, cancel));

        async Task CallAsync(string client, string path, CancellationToken cancel)
        {
            var (source, header) = isBehindBalancer ? (Balancer, $"PROXY TCP4 {client} {Balancer} 1000 443\r\n") : (client, "");
            await GetAsync(await ConnectTlsAsync(source, port, header, cancel), path, cancel);
        }
    }

    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Ingress_WithUnfinishedHandshakes_ServesAnotherAddress(int helloPercent)
    {
        var port = await StartLimitedIngressAsync();
        await ServedAsync(CallAsync);

        Keep(await UnfinishedHandshakes.OpenAsync(Hoarder, port, 2000, helloPercent));

        await AssertCallsSucceedAsync(CallAsync);

        async Task CallAsync(CancellationToken cancel) =>
            await GetAsync(await ConnectTlsAsync(Bystander, port, "", cancel), NeighborApp.Echo, cancel);
    }

    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Sidecar_WithUnfinishedHandshakes_ServesAPeer(int helloPercent)
    {
        var inbound = await StartLimitedSidecarAsync("api", Mesh.Keep(TcpEcho.Start()).Port, "tcp");
        var port = await AddCallerAsync("web", "--kmux", "false");
        await ServedAsync(EchoAsync);

        Keep(await UnfinishedHandshakes.OpenAsync(Hoarder, inbound, 2000, helloPercent));

        await AssertCallsSucceedAsync(EchoAsync);

        // Without kmux, each connection needs a handshake. The calls last as long as the hoarder's are being computed.
        async Task EchoAsync(CancellationToken cancel)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(200), cancel);
            await using var connection = await NeighborPorts.ConnectAsync(port, cancel);
            await connection.WriteAsync(new byte[1], cancel);
            await connection.ReadExactlyAsync(new byte[1], cancel);
        }
    }

    private async Task VerifyAsync(int count, Func<CancellationToken, Task> hoard, Func<CancellationToken, Task> call)
    {
        await ServedAsync(hoard);
        await ServedAsync(call);
        var held = await HoardAsync(count, hoard);
        output.WriteLine($"The hoarder opened {held} connections.");
        await AssertCallsSucceedAsync(call);
        Assert.InRange(held, 300, count - 1);
    }
}
