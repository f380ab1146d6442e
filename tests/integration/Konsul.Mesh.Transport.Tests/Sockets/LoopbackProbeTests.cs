using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class LoopbackProbeTests
{
    [Fact]
    public async Task ConnectsAtOnce_OnlyWhileThePortListens_AndClosesWithoutAReset()
    {
        using var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var number = ((IPEndPoint)port.LocalEndPoint!).Port;
        Assert.False(LoopbackProbe.ConnectsAtOnce(number));

        port.Listen();

        // A busy kernel may defer the handshake.
        await Eventually.TrueAsync(() => LoopbackProbe.ConnectsAtOnce(number), () => "it does not connect");
        using var accepted = await port.AcceptAsync();
        Assert.Equal(0, await accepted.ReceiveAsync(new byte[1]));
    }
}
