using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>Makes outgoing connections.</summary>
internal sealed class PeerDialer(IPeerNetwork network, PeerHandshake handshake, IPeerHandler handler, PeerMetrics metrics, TimeSpan timeout, TimeProvider time)
{
    /// <param name="expected">The expected node ID; 0 accepts any.</param>
    /// <exception cref="IOException">
    /// A connection failure, timeout, protocol error or rejection (<see cref="PeerRefusedException"/>).
    /// </exception>
    public async Task<PeerSession> DialAsync(PeerAddress address, ulong expected, StreamClass stream, CancellationToken cancellationToken)
    {
        using var deadline = new Deadline(timeout, time, cancellationToken);
        try
        {
            var connection = await network.ConnectAsync(address, deadline.Token);
            return await handshake.DialAsync(connection, expected, stream, deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.HasExpired)
        {
            throw new IOException($"Connecting to {address} timed out after {timeout.TotalSeconds:0.###} s.");
        }
        catch (PeerRefusedException e)
        {
            metrics.Refused(e.Refusal);
            if (e.IsProven)
            {
                handler.OnRefused(e.Refusal);
            }

            throw;
        }
        catch (Exception e) when (e is not (IOException or OperationCanceledException) && PeerErrors.IsConnectionEnd(e))
        {
            throw new IOException($"Handshake with {address} failed: {e.Message}", e);
        }
    }
}
