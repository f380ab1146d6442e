using System.Net;
using System.Net.Security;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Holds a peer's upgrades on a link to its share of the memory, as its TCP streams are. Otherwise a large gateway could open tunnels until
/// the sidecar has no room left to serve them, and the next message to all of them would get them reset.
/// </summary>
internal static class UpgradeShares
{
    /// <summary>Many upgrades leave garbage that can make the memory seem full. The monitor collects it within this time.</summary>
    private static readonly TimeSpan CollectionDelay = TimeSpan.FromSeconds(1);

    /// <summary>A connection that is not a link has had its share since its handshake.</summary>
    public static bool AppliesTo(ProxyRequest request) => request.Connection.IsLink && request.IsUpgrade;

    /// <returns>False if the peer has used up its share.</returns>
    public static async PooledTask<bool> TryChargeAsync(ProxyRequest request)
    {
        var context = GeneralPath.Require(request, "An upgrade");
        if (TryCharge(context))
        {
            return true;
        }

        await request.DelayAsync(CollectionDelay);
        return !request.Aborted.IsCancellationRequested && TryCharge(context);
    }

    private static bool TryCharge(RequestContext request)
    {
        var connection = request.Connection;
        var peer = new ClientKey((connection.Remote as IPEndPoint)?.Address, connection.Peer, SslApplicationProtocol.Http11);
        request.MemoryShare = connection.Listener.ConnectionMemory.TryAddPeer(peer, ConnectionShares.PlainCost, request.Carrier!.Abort);
        return request.MemoryShare is not null;
    }
}
