using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Hosting.Tests;

[SupportedOSPlatform("linux")]
public sealed class SocketOwnersTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task Client_HasAnOwner_OnlyWhileItsSocketIsOpen(string address)
    {
        Assert.SkipWhen(address == "::1" && !Socket.OSSupportsIPv6, "there is no IPv6");
        using var listener = new TcpListener(IPAddress.Parse(address), 0);
        listener.Start();
        var server = (IPEndPoint)listener.LocalEndpoint;
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(server);
        using var accepted = await listener.AcceptSocketAsync();
        var remote = (IPEndPoint)accepted.RemoteEndPoint!;

        var owner = SocketOwners.OfListener(server);
        Assert.NotNull(owner);
        Assert.Equal(owner, SocketOwners.OfClient(remote, server));
        client.Shutdown(SocketShutdown.Send);
        Assert.Equal(owner, SocketOwners.OfClient(remote, server));
        client.Dispose();
        Assert.Null(SocketOwners.OfClient(remote, server));
    }

    /// <summary>A client on another host can choose the source port on which the app listens here.</summary>
    [Fact]
    public void Client_WithThePortOfAListener_IsNotTakenForIt()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();

        Assert.Null(SocketOwners.OfClient((IPEndPoint)listener.LocalEndpoint, new IPEndPoint(IPAddress.Loopback, 5432)));
    }
}
