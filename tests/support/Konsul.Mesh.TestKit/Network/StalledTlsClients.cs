using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>Connections to a loopback port that begin a TLS handshake and never finish it.</summary>
public sealed class StalledTlsClients : IDisposable
{
    /// <summary>They all come from here, so that a client on 127.0.0.1 is another host.</summary>
    public static readonly IPAddress Address = IPAddress.Parse("127.0.0.2");

    private readonly List<Socket> _sockets = [];

    /// <summary>How many have received the server's first flight, or were closed.</summary>
    public int Answered => _sockets.Count(socket => socket.Poll(0, SelectMode.SelectRead));

    /// <summary>How many have received any bytes.</summary>
    public int WithServerHello => _sockets.Count(socket => socket.Available > 0);

    /// <param name="helloPercent">How much of its ClientHello each sends.</param>
    /// <param name="protocol">Offered with ALPN.</param>
    public async Task OpenAsync(int port, int count, int helloPercent, string protocol = "h2")
    {
        var hello = await CreateClientHelloAsync(protocol);
        var sent = hello.AsMemory(0, hello.Length * helloPercent / 100);
        for (var i = 0; i < count; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _sockets.Add(socket);
            socket.Bind(new IPEndPoint(Address, 0));
            await socket.ConnectAsync(IPAddress.Loopback, port);
            await socket.SendAsync(sent);
        }
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    /// <summary>A handshake over a stream that records its writes, and has nothing to read, fails after the ClientHello.</summary>
    private static async Task<byte[]> CreateClientHelloAsync(string protocol)
    {
        using var written = new MemoryStream();
        await using var tls = new SslStream(written, leaveInnerStreamOpen: true);
        var options = new SslClientAuthenticationOptions { TargetHost = "localhost", ApplicationProtocols = [new(protocol)] };
        await tls.AuthenticateAsClientAsync(options).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return written.ToArray();
    }
}
