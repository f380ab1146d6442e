using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What tells one client's connections from another's: its address and, for a peer, its identity and protocol.</summary>
internal readonly record struct ClientKey(IPAddress? Address, SpiffeId? Peer = null, SslApplicationProtocol Protocol = default)
{
    /// <remarks>Behind a trusted load balancer, it has the address that the balancer has named.</remarks>
    public static ClientKey Of(SocketStream client) => new((client.ClientEndPoint as IPEndPoint)?.Address);
}
