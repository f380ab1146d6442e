using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Transport.Tests.Streams;

public sealed class SharedTlsContextTests : IDisposable
{
    private readonly CertFactory _ca = new();
    private readonly WorkloadIdentity _api;
    private readonly WorkloadIdentity _web;
    private bool _isClientTrusted = true;

    public SharedTlsContextTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux uses OpenSSL");
        (_api, _web) = (_ca.Identity("api"), _ca.Identity("web"));
    }

    public void Dispose() => _ca.Dispose();

    [Fact]
    public void Lease_WhileOtherCertificatesPassThroughTheCache_KeepsOnlyLeasedContexts()
    {
        using var held = SharedTlsContext.Lease(Server(_api));
        var returned = SharedTlsContext.Lease(Server(_web));
        Assert.NotNull(returned);
        returned.Dispose();

        for (var i = 0; i < 100; i++)
        {
            using var other = SharedTlsContext.Lease(Server(_ca.Identity("api")));
            Assert.NotSame(held, other);
        }

        using var api = SharedTlsContext.Lease(Server(_api));
        using var web = SharedTlsContext.Lease(Server(_web));
        Assert.Same(held, api);
        Assert.NotSame(returned, web);
    }

    [Fact]
    public void Lease_WithoutAlpn_ForbidsResumption()
    {
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = _api.Handshake };

        Assert.Null(SharedTlsContext.Lease(options));
        Assert.False(options.AllowTlsResume);
    }

    [Theory]
    [InlineData(SslProtocols.Tls12, false, false)]
    [InlineData(SslProtocols.Tls12, true, false)]
    [InlineData(SslProtocols.Tls12, false, true)]
    [InlineData(SslProtocols.Tls13, false, false)]
    [InlineData(SslProtocols.Tls13, true, false)]
    [InlineData(SslProtocols.Tls13, false, true)]
    public async Task Handshake_Repeated_ResumesOnlyIfNeitherEndLeases(SslProtocols version, bool serverLeases, bool clientLeases)
    {
        Assert.False(await ResumesAsync(version, serverLeases, clientLeases));

        Assert.Equal(!serverLeases && !clientLeases, await ResumesAsync(version, serverLeases, clientLeases));
    }

    [Fact]
    public async Task Handshake_AfterTheClientLostTrust_Fails()
    {
        await ResumesAsync(SslProtocols.Tls13, serverLeases: true, clientLeases: true);
        _isClientTrusted = false;

        await Assert.ThrowsAsync<AuthenticationException>(() => ResumesAsync(SslProtocols.Tls13, serverLeases: true, clientLeases: true));
    }

    private SslServerAuthenticationOptions Server(WorkloadIdentity identity) => new()
    {
        ServerCertificateContext = identity.Handshake,
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        ClientCertificateRequired = true,
        RemoteCertificateValidationCallback = (_, certificate, _, _) => _isClientTrusted && _web.Leaf.Equals(certificate),
    };

    /// <returns>Whether the server's first flight was too short to hold its certificate.</returns>
    private async Task<bool> ResumesAsync(SslProtocols version, bool serverLeases, bool clientLeases)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new TcpClient();
        await near.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        var far = new FirstWrite(await listener.AcceptSocketAsync());
        await using var client = new SslStream(near.GetStream());
        await using var server = new SslStream(far);
        var accept = Server(_api);
        var dial = new SslClientAuthenticationOptions
        {
            TargetHost = "api.test",
            EnabledSslProtocols = version,
            ClientCertificateContext = _web.Handshake,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => _api.Leaf.Equals(certificate),
        };
        using var serverLease = serverLeases ? SharedTlsContext.Lease(accept) : null;
        using var clientLease = clientLeases ? SharedTlsContext.Lease(dial) : null;
        Assert.True(accept.AllowTlsResume && dial.AllowTlsResume);
        await Task.WhenAll(server.AuthenticateAsServerAsync(accept), client.AuthenticateAsClientAsync(dial));

        // The client takes TLS 1.3 tickets with its first read.
        await server.WriteAsync(new byte[1]);
        await client.ReadExactlyAsync(new byte[1]);
        return far.Size - far.HelloSize < _api.Leaf.RawData.Length;
    }

    private sealed class FirstWrite(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public int Size { get; private set; }

        public int HelloSize { get; private set; }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (Size == 0)
            {
                (Size, HelloSize) = (buffer.Length, (buffer.Span[3] << 8) | buffer.Span[4]);
            }

            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
