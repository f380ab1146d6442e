using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

public sealed class HandshakeDeadlineTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData(true, 3, false)]
    [InlineData(true, HandshakeDeadline.MaxExtensions + 1, true)]
    [InlineData(false, 1, true)]
    public async Task Timeout_WithUnreadBytes_WaitsForThemOnlyIfExtended(bool isExtended, int timeouts, bool expires)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        await using var accepted = SocketStream.Wrap(await listener.AcceptSocketAsync(), new BufferBudget());
        await client.GetStream().WriteAsync(new byte[1]);
        await Eventually.HoldsAsync("the byte has arrived", () => Task.FromResult(accepted.IsDataAvailable));
        var time = new ManualTimeProvider();
        using var deadline = new HandshakeDeadline(Timeout, time);
        if (isExtended)
        {
            deadline.ExtendWhileUnread(accepted);
        }

        time.Advance(timeouts * Timeout);
        Assert.Equal(expires, deadline.Token.IsCancellationRequested);

        await accepted.ReadExactlyAsync(new byte[1]);
        time.Advance(Timeout);
        Assert.True(deadline.Token.IsCancellationRequested);
    }
}
