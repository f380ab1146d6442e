using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>Connections from one loopback address that begin a TLS handshake and never finish it.</summary>
public sealed class UnfinishedHandshakes : IDisposable
{
    private readonly List<Stream> _connections = [];

    private UnfinishedHandshakes()
    {
    }

    /// <param name="helloPercent">How much of its ClientHello each of them sends.</param>
    public static async Task<UnfinishedHandshakes> OpenAsync(string source, int port, int count, int helloPercent)
    {
        var hello = await RecordHelloAsync();
        var crowd = new UnfinishedHandshakes();
        for (var i = 0; i < count; i++)
        {
            try
            {
                var connection = await ConnectAsync(source, port, CancellationToken.None);
                crowd._connections.Add(connection);
                await connection.WriteAsync(hello.AsMemory(0, hello.Length * helloPercent / 100));
            }
            catch (Exception e) when (e is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
            {
                // The proxy resets those beyond their address's share.
            }
        }

        return crowd;
    }

    /// <summary>Connects from one loopback address to a port of 127.0.0.1.</summary>
    public static async Task<NetworkStream> ConnectAsync(string source, int port, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Parse(source), 0));
        await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
        return new NetworkStream(socket, ownsSocket: true);
    }

    public void Dispose() => _connections.ForEach(connection => connection.Dispose());

    private static async Task<byte[]> RecordHelloAsync()
    {
        using var written = new MemoryStream();
        await using var tls = new SslStream(written, leaveInnerStreamOpen: true);

        // It fails as soon as it reads, because no server has written anything.
        await tls.AuthenticateAsClientAsync("app").ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return written.ToArray();
    }
}
