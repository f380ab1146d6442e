using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>A TLS client that offers only X25519. It calls OpenSSL, because SslStream neither selects nor reports the group.</summary>
internal sealed partial class HandshakeClient : IDisposable
{
    private const string Library = "libssl.so.3";
    private const int Pem = 1;
    private const int SetGroupsList = 92;
    private const int GetNegotiatedGroup = 134;

    private readonly nint _context = SSL_CTX_new(TLS_client_method());

    /// <summary>Makes a full handshake, opens the protocol and waits for the first frame, which shows that the server accepted.</summary>
    /// <param name="protocol">h2 or kmux/1.</param>
    /// <param name="identity">A PEM file with a certificate and its key.</param>
    /// <returns>The negotiated version and group.</returns>
    public string Connect(int port, string protocol, string identity)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        (socket.NoDelay, socket.ReceiveTimeout) = (true, 10_000);
        socket.Connect(IPAddress.Loopback, port);
        var ssl = SSL_new(_context);
        try
        {
            byte[] alpn = [(byte)protocol.Length, .. Encoding.ASCII.GetBytes(protocol)];
            byte[] preface = protocol == "h2" ? [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0] : new byte[8];
            var buffer = new byte[1024];
            Check(SSL_ctrl(ssl, SetGroupsList, 0, "X25519") == 1 && SSL_set_alpn_protos(ssl, alpn, alpn.Length) == 0, "configuration");
            Check(SSL_use_certificate_chain_file(ssl, identity) == 1 && SSL_use_PrivateKey_file(ssl, identity, Pem) == 1, identity);
            Check(SSL_set_fd(ssl, (int)socket.Handle) == 1 && SSL_connect(ssl) == 1, "handshake");
            Check(SSL_write(ssl, preface, preface.Length) > 0 && SSL_read(ssl, buffer, buffer.Length) > 0, $"{protocol} preface");
            var group = SSL_group_to_name(ssl, (int)SSL_ctrl(ssl, GetNegotiatedGroup, 0, null));
            _ = SSL_shutdown(ssl);
            socket.Shutdown(SocketShutdown.Send);
            while (socket.Receive(buffer, SocketFlags.None, out _) > 0)
            {
                // Closing with unread data would reset the connection.
            }

            return $"{Marshal.PtrToStringUTF8(SSL_get_version(ssl))} {Marshal.PtrToStringUTF8(group)}";
        }
        finally
        {
            SSL_free(ssl);
        }

        void Check(bool succeeded, string step)
        {
            if (!succeeded)
            {
                throw new BenchException($"TLS connection to port {port} failed: {step}");
            }
        }
    }

    public void Dispose() => SSL_CTX_free(_context);

    [LibraryImport(Library)]
    private static partial nint TLS_client_method();

    [LibraryImport(Library)]
    private static partial nint SSL_CTX_new(nint method);

    [LibraryImport(Library)]
    private static partial void SSL_CTX_free(nint context);

    [LibraryImport(Library)]
    private static partial nint SSL_new(nint context);

    [LibraryImport(Library)]
    private static partial void SSL_free(nint ssl);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint SSL_ctrl(nint ssl, int command, nint number, string? text);

    [LibraryImport(Library)]
    private static partial int SSL_set_alpn_protos(nint ssl, ReadOnlySpan<byte> protocols, int length);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SSL_use_certificate_chain_file(nint ssl, string path);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SSL_use_PrivateKey_file(nint ssl, string path, int format);

    [LibraryImport(Library)]
    private static partial int SSL_set_fd(nint ssl, int descriptor);

    [LibraryImport(Library)]
    private static partial int SSL_connect(nint ssl);

    [LibraryImport(Library)]
    private static partial int SSL_write(nint ssl, ReadOnlySpan<byte> bytes, int length);

    [LibraryImport(Library)]
    private static partial int SSL_read(nint ssl, Span<byte> buffer, int length);

    [LibraryImport(Library)]
    private static partial int SSL_shutdown(nint ssl);

    [LibraryImport(Library)]
    private static partial nint SSL_get_version(nint ssl);

    [LibraryImport(Library)]
    private static partial nint SSL_group_to_name(nint ssl, int group);
}
