using System.Net;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Guards the connections to peered meshes, whose operators this mesh does not control.</summary>
internal sealed class PeeringGuard(MeshDialer dialer, IdentityState identity)
{
    /// <summary>Whether a connection to the address would arrive at one of the listeners, so that the proxy would call itself.</summary>
    public static bool IsOwnListener(IPEndPoint address, IEnumerable<ListenerState> listeners)
    {
        return IPAddress.IsLoopback(address.Address) && listeners.Any(listener => Receives(listener.Address));

        bool Receives(IPEndPoint own) =>
            own.Port == address.Port && (own.Address.Equals(address.Address) || !IPAddress.IsLoopback(own.Address));
    }

    /// <summary>
    /// Closes the connections of withdrawn peerings. The other side does so too, unless it is cut off from its servers or ignores the
    /// deletion.
    /// </summary>
    public void Sweep()
    {
        foreach (var (target, socket) in dialer.PeeringConnections)
        {
            var trustedDomain = identity.Peerings.BundleOf(target.Peering).TrustDomain;
            if (trustedDomain != target.Identity.TrustDomain)
            {
                OpenTcpConnections.Abort(socket);
            }
        }
    }
}
