using System.Net.Sockets;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>A socket whose reads complete on the calling thread if that is a <see cref="DedicatedThread"/>. Owns the socket.</summary>
internal sealed class PeerSocketStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (DedicatedThread.IsCurrent)
        {
            BlockingSockets.WaitUntilReadable(Socket, cancellationToken);
        }

        return base.ReadAsync(buffer, cancellationToken);
    }
}
