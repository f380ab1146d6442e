using System.Net.Sockets;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Tcp;

public sealed class ResetTests
{
    [Theory]
    [InlineData("kmux")]
    [InlineData("kmux undeclared")]
    [InlineData("tls")]
    [InlineData("tls runtime")]
    [InlineData("tls gateway")]
    [InlineData("kmux upgrade")]
    [InlineData("tls upgrade")]
    public async Task Connection_ThatOneSideEnds_EndsTheSameWayAtTheOther(string kind)
    {
        using var certs = new CertFactory();
        await using var path = await TcpPath.StartAsync(certs, kind);

        foreach (var byServer in new[] { true, false })
        {
            await WithConnectionAsync(byServer, async (closer, other) =>
            {
                await closer.SendAsync("bye"u8.ToArray());
                closer.Close();
                Assert.Equal(("bye", SocketError.Success), await TcpPath.ReadToEndAsync(other));
            });
            await WithConnectionAsync(byServer, async (closer, other) =>
            {
                await closer.SendAsync("bye"u8.ToArray());
                closer.Close(timeout: 0);
                Assert.Equal(("bye", SocketError.ConnectionReset), await TcpPath.ReadToEndAsync(other));
            });
            await WithConnectionAsync(byServer, async (closer, other) =>
            {
                var upload = UploadAsync(other);
                await Eventually.TrueAsync(() => closer.Available > 0, () => "the upload has not begun");
                await closer.SendAsync("too large"u8.ToArray());
                closer.Close();
                await Assert.ThrowsAsync<SocketException>(() => upload.WaitAsync(Eventually.DefaultTimeout));
                Assert.Equal("too large", (await TcpPath.ReadToEndAsync(other)).Text);
            });
        }

        async Task WithConnectionAsync(bool byServer, Func<Socket, Socket, Task> test)
        {
            var (client, server) = await path.ConnectAsync();
            using (client)
            using (server)
            {
                await (byServer ? test(server, client) : test(client, server));
            }
        }
    }

    private static async Task UploadAsync(Socket socket)
    {
        var block = new byte[64 * 1024];
        while (true)
        {
            await socket.SendAsync(block);
        }
    }
}
