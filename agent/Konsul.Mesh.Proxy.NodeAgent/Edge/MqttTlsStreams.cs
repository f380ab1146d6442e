using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using MQTTnet.Channel;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>
/// Connects to a broker with TLS, for a client whose own TLS is off. MQTTnet's handshake takes no chain policy, and would fetch the issuers
/// and revocation lists that the broker's certificate names.
/// </summary>
internal sealed class MqttTlsStreams(string host, int port) : IMqttClientStreamProvider
{
    public async Task<Stream> ConnectAsync(EndPoint brokerEndPoint, CancellationToken cancellationToken)
    {
        var socket = await HappyEyeballs.ConnectAsync(host, port, cancellationToken);
        var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            var options = new SslClientAuthenticationOptions { TargetHost = host }.Trusting(roots: null);
            await tls.AuthenticateAsClientAsync(options, cancellationToken);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync();
            throw;
        }
    }
}
