using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class ControlPortsTests
{
    private static readonly IPAddress Marker = IPAddress.Parse("127.0.0.6");

    [Theory]
    [InlineData("127.0.0.1:9090", "127.0.0.1:9090", null, true)]
    [InlineData("127.0.0.1:9090", "0.0.0.0:9090", null, true)]
    [InlineData("127.0.0.1:9090", "[::ffff:127.0.0.1]:9090", null, true)]
    [InlineData("127.0.0.1:9090", "127.0.0.1:8080", null, false)]
    [InlineData("127.0.0.1:9090", "127.0.0.2:9090", null, false)]
    [InlineData("127.0.0.1:9090", "192.0.2.1:9090", null, false)]
    [InlineData("[::]:9090", "127.0.0.2:9090", null, true)]
    [InlineData("[::]:9090", "[::1]:9090", null, true)]
    [InlineData("[::]:9090", "192.0.2.1:9090", null, false)]
    [InlineData("[::]:9090", "192.0.2.1:9090", "127.0.0.9", true)]
    [InlineData("192.0.2.1:9090", "192.0.2.1:9090", null, true)]
    public void WouldTrust_Connection_OnlyIfItArrivesThereAsLocal(string listener, string to, string? from, bool expected)
    {
        var ports = new ControlPorts([IPEndPoint.Parse(listener)], Marker);

        Assert.Equal(expected, ports.WouldTrust(IPEndPoint.Parse(to), from is null ? null : IPAddress.Parse(from)));
    }

    [Theory]
    [InlineData("loops")]
    [InlineData("runtime")]
    public async Task Connect_ToAControlPortByAddressOrName_ComesFromTheMarker(string kind)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Needs a second loopback address.");
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = (IPEndPoint)listener.LocalEndpoint;
        await using var transport = Pair.Transport(kind);
        transport.ControlPorts = new ControlPorts([address], Marker);

        await using var byAddress = await transport.ConnectAsync(address, cancellation);
        await using var byName = await transport.ConnectAsync(new DnsEndPoint("localhost", address.Port), cancellation);
        await using var bySource = await transport.ConnectFromAsync(IPAddress.Parse("127.0.0.9"), address, cancellation);

        for (var i = 0; i < 3; i++)
        {
            using var accepted = await listener.AcceptSocketAsync(cancellation);
            Assert.Equal(Marker, ((IPEndPoint)accepted.RemoteEndPoint!).Address);
        }
    }
}
