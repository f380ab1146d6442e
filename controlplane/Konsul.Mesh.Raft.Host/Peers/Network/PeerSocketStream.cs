using System.Net.Sockets;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>A socket whose reads complete on the calling thread if that is a <see cref="DedicatedThread"/>. Owns the socket.</summary>
internal sealed class PeerSocketStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>How late a blocked read may notice its cancellation. Closing the stream ends it at once.</summary>
    private static readonly TimeSpan CancellationDelay = TimeSpan.FromMilliseconds(500);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (DedicatedThread.IsCurrent && !Socket.Poll(CancellationDelay, SelectMode.SelectRead))
        {
            cancellationToken.ThrowIfCancellationRequested();
        }

        return base.ReadAsync(buffer, cancellationToken);
    }
}
