using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Gateways.Mesh;

/// <summary>
/// The listener of a mesh gateway: reads the SNI of the ClientHello and relays the connection without terminating TLS. SNI is untrusted, so
/// it is matched against configured clusters only. Without a reachable endpoint the connection is closed.
/// </summary>
internal sealed class SniPassthroughHandler(
    TcpProxy tcp, OpenTcpConnections relays, TimeSpan handshakeTimeout, TimeProvider transportTime, ILogger log)
    : IConnectionHandler
{
    public bool BeginsOnLoop => true;

    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        using var entry = relays.Enter(client);
        if (LoopAffinity.Stay(client) is LoopStream onLoop && onLoop.TryRebalance())
        {
            // The upstream connection belongs to the loop that dials it.
            await new LoopSwitch(onLoop.Loop);
        }

        try
        {
            var (name, hello) = await ReadAsync(client);
            pending.Dispose();
            if (listener.Model.SniRoutes?.Find(name) is { } cluster && TryPin(cluster, name, out var pinned))
            {
                await tcp.RelayAsync(listener, cluster, client, client.RemoteEndPoint, read: hello, pinned: pinned, serverName: name);
            }
            else
            {
                log.LogDebug("No cluster or instance matches SNI \"{Name}\"; closing the connection.", name);
                tcp.LogUnroutable(listener, client.RemoteEndPoint, name);
            }
        }
        catch (InvalidDataException e)
        {
            log.LogDebug("{Client}: {Reason}", client.RemoteEndPoint, e.Message);
        }
    }

    /// <summary>
    /// The caller balances, retries and ejects by instance, so it must get the one that it names or none. Only the destination's own
    /// gateway knows the instances.
    /// </summary>
    private static bool TryPin(ClusterState cluster, string name, out EndpointState? pinned)
    {
        var (endpoints, label) = (cluster.Model.Endpoints, ServiceSni.SplitInstance(name).Instance);
        var isPinned = label is not null && endpoints is not [{ Target.Gateways.Length: > 0 }];
        pinned = isPinned ? Named(endpoints) ?? Named(cluster.Held?.Cluster.Model.Endpoints ?? []) : null;
        return !isPinned || pinned is not null;

        EndpointState? Named(EndpointState[] some) => Array.Find(some, e => e.SniLabel == label);
    }

    /// <returns>The SNI, and a copy of all that was read, so that no relay keeps the larger buffer.</returns>
    /// <exception cref="InvalidDataException">The ClientHello is invalid or too long.</exception>
    /// <exception cref="OperationCanceledException">The handshake timeout expired.</exception>
    private async ValueTask<(string Name, byte[] Bytes)> ReadAsync(SocketStream client)
    {
        using var deadline = new CancellationTokenSource(handshakeTimeout, transportTime.OnCurrentLoop());

        // A client that stalls keeps its buffer until the deadline, so only one that has sent a long ClientHello gets a large buffer.
        using var usual = client.Budget.Pool.Rent(BlockPool.SmallBlock);
        var buffer = usual.Memory[..BlockPool.SmallBlock];
        for (var length = 0; length < ClientHello.MaxLength;)
        {
            if (length == buffer.Length)
            {
                var larger = new byte[ClientHello.MaxLength];
                buffer.CopyTo(larger);
                buffer = larger;
            }

            var count = await client.ReadAsync(buffer[length..], deadline.Token);
            if (count == 0)
            {
                throw new InvalidDataException("The client disconnected during the ClientHello.");
            }

            length += count;
            if (ClientHello.NameOf(buffer.Span[..length]) is { } name)
            {
                return (name, buffer[..length].ToArray());
            }
        }

        throw new InvalidDataException("The ClientHello is too large.");
    }
}
