using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>
/// Lets a client treat a connection to the engine as HTTPS, so that its URLs, Secure cookies, redirects and choice of HTTP/2 stay as they
/// are outside the mesh. The mesh supplies the encryption, so none is needed in memory.
/// </summary>
/// <remarks>
/// A <see cref="SocketsHttpHandler"/> skips its own handshake if the connect callback returns an <see cref="SslStream"/>. It still asks
/// that stream for the negotiated protocol, which only a handshake can set. So the stream shakes hands with a throwaway server in memory,
/// and from then on passes its bytes straight to the engine.
/// </remarks>
internal sealed class TlsStandIn(TimeProvider time)
{
    private const int LifetimeDays = 3650;

    private readonly SslStreamCertificateContext _certificate = CreateCertificate(time.GetUtcNow());
    private readonly BufferBudget _buffers = new();

    /// <param name="plain">The result owns it.</param>
    public async ValueTask<Stream> WrapAsync(Stream plain, CancellationToken cancellation)
    {
        var nowhere = new IPEndPoint(IPAddress.Loopback, 0);
        var (serverEnd, clientEnd) = MemorySocket.CreatePair(nowhere, nowhere, _buffers);
        var client = new PlainSslStream(clientEnd, plain);
        using var server = new SslStream(serverEnd);
        try
        {
            await Task.WhenAll(AcceptAsync(server, cancellation), ConnectAsync(client, cancellation)).ConfigureAwait(false);
            return client;
        }
        catch
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static SslStreamCertificateContext CreateCertificate(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=konsul-mesh", key, HashAlgorithmName.SHA256);
        return TlsCertificate.CreateContext(request.CreateSelfSigned(now.AddDays(-1), now.AddDays(LifetimeDays)));
    }

    /// <summary>It always selects HTTP/2. A client that wants HTTP/1.1 does not look, and the engine detects which one it gets.</summary>
    private Task AcceptAsync(SslStream server, CancellationToken cancellation) => server.AuthenticateAsServerAsync(
        new SslServerAuthenticationOptions
        {
            ServerCertificateContext = _certificate,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            AllowTlsResume = false,
        },
        cancellation);

    private Task ConnectAsync(SslStream client, CancellationToken cancellation) => client.AuthenticateAsClientAsync(
        new SslClientAuthenticationOptions
        {
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, presented, _, _) => _certificate.TargetCertificate.Equals(presented),
            CertificateChainPolicy = ChainPolicies.TrustingNothing(),
        },
        cancellation);

    private sealed class PlainSslStream(Stream handshake, Stream plain) : SslStream(handshake)
    {
        public override int Read(byte[] buffer, int offset, int count) => plain.Read(buffer, offset, count);

        public override int Read(Span<byte> buffer) => plain.Read(buffer);

        public override int ReadByte() => plain.ReadByte();

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            plain.ReadAsync(buffer, offset, count, cancellationToken);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            plain.ReadAsync(buffer, cancellationToken);

        public override void Write(byte[] buffer, int offset, int count) => plain.Write(buffer, offset, count);

        public override void Write(ReadOnlySpan<byte> buffer) => plain.Write(buffer);

        public override void WriteByte(byte value) => plain.WriteByte(value);

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            plain.WriteAsync(buffer, offset, count, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            plain.WriteAsync(buffer, cancellationToken);

        public override void Flush() => plain.Flush();

        public override Task FlushAsync(CancellationToken cancellationToken) => plain.FlushAsync(cancellationToken);

        public override async ValueTask DisposeAsync()
        {
            await plain.DisposeAsync().ConfigureAwait(false);
            await base.DisposeAsync().ConfigureAwait(false);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                plain.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
