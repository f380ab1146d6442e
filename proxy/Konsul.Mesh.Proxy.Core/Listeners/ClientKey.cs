using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What tells one client's connections from another's: its address and, for a peer, its identity and protocol.</summary>
internal readonly record struct ClientKey(IPAddress? Address, SpiffeId? Peer = null, SslApplicationProtocol Protocol = default)
{
    /// <summary>Stands for the local app among other clients.</summary>
    public static object LocalApp { get; } = new();

    /// <remarks>Behind a trusted load balancer, it has the address that the balancer has named.</remarks>
    public static ClientKey Of(SocketStream client) => new((client.ClientEndPoint as IPEndPoint)?.Address);

    /// <summary>A client from outside counts by its <see cref="ClientNetwork"/>.</summary>
    public static ClientKey Of(ListenerModel listener, SocketStream client) =>
        new(AddressOf(listener, client.ClientEndPoint, listener.IsSniPassthrough ? client.LocalEndPoint : null));

    /// <param name="local">For a mesh gateway, whose port also serves the pods of its own network.</param>
    public static IPAddress? AddressOf(ListenerModel listener, EndPoint? remote, EndPoint? local = null)
    {
        var address = (remote as IPEndPoint)?.Address;
        var isPublic = listener.Ingress is not null || listener.IsSniPassthrough;
        if (address is null || !isPublic)
        {
            return address;
        }

        var network = ClientNetwork.Of(address);
        var isNeighbor = local is IPEndPoint own && network.Equals(ClientNetwork.Of(own.Address));
        return isNeighbor ? address : network;
    }
}
