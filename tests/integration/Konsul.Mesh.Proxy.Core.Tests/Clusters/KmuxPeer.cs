using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

/// <summary>An instance with a good certificate that speaks kmux/1 only, and does with each stream what it is told.</summary>
internal sealed class KmuxPeer : IDisposable
{
    private readonly TcpListener _listener;
    private readonly CertFactory _certs;
    private readonly Func<MuxStream, Task> _serve;
    private int _streams;

    public KmuxPeer(CertFactory certs, Func<MuxStream, Task> serve, int port = 0)
    {
        (_certs, _serve) = (certs, serve);
        _listener = new TcpListener(IPAddress.Loopback, port);
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>How many were opened.</summary>
    public int Streams => Volatile.Read(ref _streams);

    /// <summary>Reads a head, and answers with a text.</summary>
    public static async Task RespondAsync(MuxStream stream, string text)
    {
        var head = "";
        var buffer = new byte[4096];
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            var count = await stream.ReadAsync(buffer);
            head += count > 0 ? Encoding.Latin1.GetString(buffer, 0, count) : throw new IOException("The stream ended.");
        }

        await stream.WriteAsync(Encoding.Latin1.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {text.Length}\r\n\r\n{text}"));
    }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptTcpClientAsync());
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Stopped.
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using (client)
        {
            var tls = new SslStream(client.GetStream());
            await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = _certs.Identity("api").Handshake,
                ApplicationProtocols = [new SslApplicationProtocol("kmux/1")],
                ClientCertificateRequired = true,
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            });
            using var link = new MuxConnection(tls, new MuxOptions(new BufferBudget()), TimeProvider.System, stream =>
            {
                Interlocked.Increment(ref _streams);
                _ = ServeAsync(stream);
            });
            await link.RunAsync();
        }
    }

    private async Task ServeAsync(MuxStream stream)
    {
        try
        {
            await _serve(stream);
        }
        catch (IOException)
        {
            // The caller went.
        }
    }
}
