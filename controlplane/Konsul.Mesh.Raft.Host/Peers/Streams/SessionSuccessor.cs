using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>
/// Opens the connection that replaces one whose certificates will soon expire. The old one carries messages until the new one is ready.
/// If the one attempt fails, the old one stays until a certificate has expired. Not thread-safe.
/// </summary>
internal sealed class SessionSuccessor(PeerContext context, PeerSession current, Func<PeerSession> dial)
{
    /// <summary>How often an idle stream calls <see cref="DialIfDue"/>. A timer would fire in the thread pool.</summary>
    public static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private Task<PeerSession?>? _dialing;

    public void DialIfDue()
    {
        if (_dialing is null && current.RenewAt <= context.Time.GetUtcNow())
        {
            _dialing = DedicatedThread.RunAsync("konsul-raft-new", TryReplace);
        }
    }

    /// <summary>Waits for an attempt in progress, because the peer closes the old connection as soon as it has the new one.</summary>
    /// <returns>The new connection, which the caller then owns, or null.</returns>
    public PeerSession? Take() => _dialing is null ? null : DedicatedThread.Wait(_dialing);

    private PeerSession? TryReplace()
    {
        try
        {
            var successor = dial();
            current.Retire();
            return successor;
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            context.Logger.LogDebug(
                "Failed to renew the {Stream} stream to server {Node:x16}: {Reason}", current.Peer.Class, current.Peer.NodeId, e.Message);
            return null;
        }
    }
}
