using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

internal sealed class SocketPeerListener(Socket socket) : IPeerListener
{
    private readonly DescriptorGuard _descriptors = new();

    public IPEndPoint LocalEndPoint { get; } = (IPEndPoint)socket.LocalEndPoint!;

    public async ValueTask<IPeerConnection> AcceptAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Socket accepted;
            try
            {
                accepted = await socket.AcceptAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (SocketException e)
            {
                throw new IOException($"Failed to accept a connection: {e.Message}", e);
            }

            if (!_descriptors.Admits(accepted.SafeHandle))
            {
                accepted.Dispose();
                continue;
            }

            try
            {
                SocketPeerNetwork.Prepare(accepted);
                return new SocketPeerConnection(accepted);
            }
            catch (SocketException)
            {
                // It was reset while it waited; that is no reason to keep the next one waiting.
                accepted.Dispose();
            }
        }
    }

    public void Dispose() => socket.Dispose();
}
