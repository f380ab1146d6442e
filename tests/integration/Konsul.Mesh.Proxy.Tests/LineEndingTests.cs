using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests;

/// <summary>Kestrel's strict parsing is a switch of the process, which the program sets for its engine.</summary>
public sealed class LineEndingTests
{
    [Fact]
    public async Task Request_WithBareLineFeeds_Is400()
    {
        using var certificates = new CertFactory();
        await using var server = await FakeServer.StartAsync(certificates);
        var appPort = FreePorts.Next();
        server.Resources = server.WebResources(FreePorts.Next(), appPort, FreePorts.Next());
        await using var proxy = await RunningProxy.StartAsync(
            "--service", "web", "--service-port", $"{appPort}", "--server", server.Address, "--drain-timeout", "1s");
        await proxy.ReadyAsync();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, proxy.Port("outbound")!.Value);

        await client.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: nowhere\n\n"u8.ToArray());

        using var response = new StreamReader(client.GetStream());
        Assert.Equal("HTTP/1.1 400 Bad Request", await response.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout));
    }
}
