using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed class MuxLinksTests : IDisposable
{
    private readonly CertFactory _certs = new();
    private int _dials;

    public void Dispose() => _certs.Dispose();

    [Fact]
    public async Task Open_PeerClosesEachNewTcpLinkAtOnce_DialsOnceForEachConnection()
    {
        await using var sockets = SocketTransport.Create(null, new BufferBudget(), NullLogger.Instance);
        using var links = new MuxLinks(
            1, TlsRules.KmuxTcp, DialAsync, sockets, new MuxOptions(sockets.Budget), eventLoops: 0, TimeProvider.System);

        for (var connections = 1; connections <= 2; connections++)
        {
            await using var stream = await links.OpenAsync(CancellationToken.None);

            Assert.Equal(MuxCode.Lost, (await Assert.ThrowsAsync<MuxException>(() => stream.CopyToAsync(Stream.Null))).Code);
            Assert.Equal(connections, _dials);
        }
    }

    private async ValueTask<Stream> DialAsync(CancellationToken cancellation)
    {
        Assert.InRange(++_dials, 1, 2);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint, cancellation);
        var client = new ClosedTlsStream(new NetworkStream(socket, ownsSocket: true));
        await using var server = new SslStream(new NetworkStream(await listener.AcceptSocketAsync(cancellation), ownsSocket: true));
        await Task.WhenAll(
            server.AuthenticateAsServerAsync(
                new() { ServerCertificateContext = _certs.Identity("api").Handshake, ApplicationProtocols = [TlsRules.KmuxTcp] },
                cancellation),
            client.AuthenticateAsClientAsync(
                new() { RemoteCertificateValidationCallback = (_, _, _, _) => true, ApplicationProtocols = [TlsRules.KmuxTcp] },
                cancellation));
        return client;
    }

    /// <summary>The peer's close is there by the first read, as on a busy machine.</summary>
    private sealed class ClosedTlsStream(Stream transport) : SslStream(transport)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(0);
    }
}
