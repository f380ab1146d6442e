using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>
/// Opens the connection that replaces one whose certificates will soon expire. The old one carries messages until the new one is ready.
/// A failed attempt is repeated for as long as the old one stays open. Not thread-safe.
/// </summary>
internal sealed class SessionSuccessor(PeerContext context, PeerSession current, Func<PeerSession> dial)
{
    /// <summary>How often an idle stream calls <see cref="DialIfDue"/>. A timer would fire in the thread pool.</summary>
    public static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RetryEvery = TimeSpan.FromSeconds(5);

    private DateTimeOffset? _dueAt = current.RenewAt;
    private Task<PeerSession?>? _dialing;

    public void DialIfDue()
    {
        var now = context.Time.GetUtcNow();
        var isDialing = _dialing is { IsCompleted: false };
        if (_dueAt <= now && !isDialing && Wait() is null)
        {
            _dueAt = now + RetryEvery;
            _dialing = DedicatedThread.RunAsync("konsul-raft-new", TryReplace);
        }
    }

    /// <summary>Waits for an attempt in progress, because the peer closes the old connection as soon as it has the new one.</summary>
    /// <returns>The new connection, which the caller then owns, or null.</returns>
    public PeerSession? Wait() => _dialing is null ? null : DedicatedThread.Wait(_dialing);

    private PeerSession? TryReplace()
    {
        try
        {
            var successor = dial();
            current.Retire();
            return successor;
        }
        catch (Exception e)
        {
            // Any other exception comes from a host callback. It must not hide how the old connection ends.
            var level = PeerErrors.IsConnectionEnd(e) ? LogLevel.Debug : LogLevel.Error;
            context.Logger.Log(level,
                "Failed to renew the {Stream} stream to server {Node:x16}: {Reason}", current.Peer.Class, current.Peer.NodeId, e.Message);
            return null;
        }
    }
}
