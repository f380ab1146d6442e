using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Tests;

/// <summary>A peer like Consul's built-in proxy: it selects h2 or nothing and relays bytes to its app.</summary>
internal sealed class TlsPeer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public TlsPeer(WorkloadIdentity identity, int appPort, bool selectsHttp2)
    {
        _listener.Start();
        _ = AcceptAsync();

        async Task AcceptAsync()
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync(), identity, appPort, selectsHttp2);
            }
        }
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Connects to a sidecar's mTLS port; an empty <paramref name="alpn"/> offers no protocol.</summary>
    public static async Task<SslStream> ConnectAsync(int port, WorkloadIdentity identity, string alpn)
    {
        var tls = new SslStream(new TcpClient("127.0.0.1", port) { NoDelay = true }.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "",
            ApplicationProtocols = alpn.Length == 0 ? null : [new SslApplicationProtocol(alpn)],
            ClientCertificateContext = identity.Handshake,
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        });
        return tls;
    }

    public void Dispose() => _listener.Dispose();

    private static async Task RelayAsync(TcpClient client, WorkloadIdentity identity, int appPort, bool selectsHttp2)
    {
        var hello = new byte[4096];
        await client.Client.ReceiveAsync(hello, SocketFlags.Peek);
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = identity.Handshake,
            ApplicationProtocols = selectsHttp2 && hello.AsSpan().IndexOf("kmux/1\u0002h2"u8) >= 0 ? [SslApplicationProtocol.Http2] : null,
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        });
        using var app = new TcpClient("127.0.0.1", appPort);
        await Task.WhenAny(tls.CopyToAsync(app.GetStream()), app.GetStream().CopyToAsync(tls));
    }
}
