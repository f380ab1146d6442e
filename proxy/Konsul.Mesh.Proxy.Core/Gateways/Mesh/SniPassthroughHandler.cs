using System.Buffers;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Gateways.Mesh;

/// <summary>
/// The port of a mesh gateway. It reads which server a connection asks for, opens one there and passes on bytes; who may do what is between the two ends.
/// The name is nobody's word: it leads to what the snapshot has, and is never looked up elsewhere. Where nothing can be reached the connection is closed,
/// which a caller sees before its handshake.
/// </summary>
internal sealed class SniPassthroughHandler(TcpProxy tcp, OpenTcpConnections relays, TimeSpan handshakeTimeout, TimeProvider time, ILogger log)
    : IConnectionHandler
{
    public async Task HandleAsync(ListenerState listener, NetworkStream client, PendingConnections.Entry pending)
    {
        using var entry = relays.Enter(client);
        var buffer = ArrayPool<byte>.Shared.Rent(ClientHello.MaxLength);
        try
        {
            var (name, length) = await ReadAsync(client, buffer.AsMemory(0, ClientHello.MaxLength)).ConfigureAwait(false);
            pending.Dispose();
            if (listener.Model.SniRoutes?.Find(name) is { } cluster)
            {
                await tcp.RelayAsync(cluster, client, client.Socket.RemoteEndPoint, read: buffer.AsMemory(0, length)).ConfigureAwait(false);
            }
            else
            {
                log.LogDebug("There is no service \"{Name}\" here; the connection is closed.", name);
            }
        }
        catch (InvalidDataException e)
        {
            log.LogDebug("{Client}: {Reason}", client.Socket.RemoteEndPoint, e.Message);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <exception cref="InvalidDataException">It is no TLS client, or its first message is too long.</exception>
    /// <exception cref="OperationCanceledException">It took too long.</exception>
    private async Task<(string Name, int Length)> ReadAsync(NetworkStream client, Memory<byte> buffer)
    {
        using var deadline = new CancellationTokenSource(handshakeTimeout, time);
        for (var length = 0; length < buffer.Length;)
        {
            var count = await client.ReadAsync(buffer[length..], deadline.Token).ConfigureAwait(false);
            if (count == 0)
            {
                throw new InvalidDataException("The client left before its first message ended.");
            }

            length += count;
            if (ClientHello.NameOf(buffer.Span[..length]) is { } name)
            {
                return (name, length);
            }
        }

        throw new InvalidDataException("The client's first message is too long.");
    }
}
