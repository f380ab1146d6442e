using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>The TLS connection of a client outside the mesh.</summary>
internal sealed class IngressTlsStream(SocketStream client) : TlsStream(client, client.Budget)
{
    /// <summary>Null unless the handshake verified a certificate.</summary>
    public VerifiedClient? Client { get; set; }
}
