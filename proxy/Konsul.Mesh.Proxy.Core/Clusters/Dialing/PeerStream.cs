using System.Net.Security;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>An mTLS connection that this proxy opened to a peer.</summary>
internal sealed class PeerStream(SocketStream transport, PeerTarget target, WorkloadIdentity identity, Action<PeerStream> closed)
    : TlsStream(transport, transport.Budget)
{
    public PeerTarget Target => target;

    /// <summary>See <see cref="TlsStream.GetConnectionId"/>.</summary>
    public UInt128? Id { get; set; }

    /// <summary>See <see cref="TlsRules.ProtocolOf"/>. Unlike the ALPN result it can be read after the connection has closed.</summary>
    public SslApplicationProtocol Protocol { get; set; }

    public bool IsMultiplexed => Protocol == TlsRules.Kmux || Protocol == TlsRules.KmuxTcp || Protocol == SslApplicationProtocol.Http2;

    /// <summary>Whether the peer sends a <see cref="ConnectReply"/>.</summary>
    public bool Replies { get; set; }

    /// <summary>Whether it has sent one, which shows that it has authorized this connection.</summary>
    public bool HasReplied { get; set; }

    /// <summary>The kmux link that it carries, if any.</summary>
    public MuxConnection? Link { get; set; }

    /// <summary>Whether the peer relays the bytes to its app, whichever ALPN protocol it selected.</summary>
    public bool IsOpaque { get; set; }

    /// <summary>The certificate that the peer knows this connection by. Guarded by <see cref="RenewalClient"/>.</summary>
    public WorkloadIdentity Identity { get; set; } = identity;

    /// <summary>The earliest time for the next attempt to announce a renewal. Guarded by <see cref="RenewalClient"/>.</summary>
    public DateTimeOffset NextAnnouncement { get; set; }

    public override ValueTask DisposeAsync()
    {
        closed(this);
        return base.DisposeAsync();
    }

    protected override void Dispose(bool disposing)
    {
        closed(this);
        base.Dispose(disposing);
    }
}
