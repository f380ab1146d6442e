using System.Buffers;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Gateways.Mesh;

/// <summary>
/// The listener of a mesh gateway: reads the SNI of the ClientHello and relays the connection without terminating TLS. SNI is untrusted, so
/// it is matched against configured clusters only. Without a reachable endpoint the connection is closed.
/// </summary>
internal sealed class SniPassthroughHandler(
    TcpProxy tcp, OpenTcpConnections relays, TimeSpan handshakeTimeout, TimeProvider time, ILogger log)
    : IConnectionHandler
{
    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        using var entry = relays.Enter(client);
        var buffer = ArrayPool<byte>.Shared.Rent(ClientHello.MaxLength);
        try
        {
            var (name, length) = await ReadAsync(client, buffer.AsMemory(0, ClientHello.MaxLength)).ConfigureAwait(false);
            pending.Dispose();
            if (listener.Model.SniRoutes?.Find(name) is { } cluster)
            {
                await tcp.RelayAsync(cluster, client, client.RemoteEndPoint, read: buffer.AsMemory(0, length)).ConfigureAwait(false);
            }
            else
            {
                log.LogDebug("No cluster matches SNI \"{Name}\"; closing the connection.", name);
            }
        }
        catch (InvalidDataException e)
        {
            log.LogDebug("{Client}: {Reason}", client.RemoteEndPoint, e.Message);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <exception cref="InvalidDataException">It is no TLS client, or its first message is too long.</exception>
    /// <exception cref="OperationCanceledException">It took too long.</exception>
    private async Task<(string Name, int Length)> ReadAsync(SocketStream client, Memory<byte> buffer)
    {
        using var deadline = new CancellationTokenSource(handshakeTimeout, time);
        for (var length = 0; length < buffer.Length;)
        {
            var count = await client.ReadAsync(buffer[length..], deadline.Token).ConfigureAwait(false);
            if (count == 0)
            {
                throw new InvalidDataException("The client disconnected during the ClientHello.");
            }

            length += count;
            if (ClientHello.NameOf(buffer.Span[..length]) is { } name)
            {
                return (name, length);
            }
        }

        throw new InvalidDataException("The ClientHello is too large.");
    }
}
