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
                if (DedicatedThread.IsCurrent)
                {
                    BlockingSockets.WaitUntilReadable(socket, cancellationToken);
                }

                accepted = await socket.AcceptAsync(cancellationToken);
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
                // Reset while in the backlog; accept the next one without delay.
                accepted.Dispose();
            }
        }
    }

    public void Dispose() => socket.Dispose();
}
