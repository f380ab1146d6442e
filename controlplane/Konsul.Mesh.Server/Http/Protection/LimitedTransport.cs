using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Server.Http.Protection;

/// <summary>
/// Kestrel's sockets with a connection limit per listener. Excess connections are closed inside the accept loop: Kestrel's own limit
/// applies on the thread pool, where a burst can outrun it and exhaust the file descriptors.
/// </summary>
internal sealed class LimitedTransport(
    IOptions<SocketTransportOptions> sockets, ProtectionOptions options, ProtectionMetrics metrics, ILoggerFactory loggers, TimeProvider time)
    : IConnectionListenerFactory
{
    private readonly SocketTransportFactory _factory = new(WithShortReadAhead(sockets), loggers);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new Listener(
        await _factory.BindAsync(endpoint, cancellationToken),
        options.MaxConnections, metrics, TokenBucket.ForRate(1, time), loggers.CreateLogger<LimitedTransport>());

    /// <summary>Kestrel would otherwise buffer a whole large body while its request waits for memory.</summary>
    private static IOptions<SocketTransportOptions> WithShortReadAhead(IOptions<SocketTransportOptions> sockets)
    {
        sockets.Value.MaxReadBufferSize = MemoryBudgets.ReadAheadBytes;
        return sockets;
    }

    private sealed class Listener(IConnectionListener inner, int maxConnections, ProtectionMetrics metrics, TokenBucket logRate, ILogger log)
        : IConnectionListener
    {
        private readonly DescriptorGuard _descriptors = new();
        private int _open;

        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken) is { } connection)
            {
                if (Admits(connection.Features.Get<IConnectionSocketFeature>()!.Socket))
                {
                    Interlocked.Increment(ref _open);
                    connection.ConnectionClosed.Register(() => Interlocked.Decrement(ref _open));
                    return connection;
                }

                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();

        private bool Admits(Socket socket)
        {
            var isFull = Volatile.Read(ref _open) >= maxConnections;
            if (!isFull && _descriptors.Admits(socket.SafeHandle))
                return true;
            metrics.Exceeded(isFull ? "listener_connections" : "file_descriptors");
            if (logRate.TryTake())
            {
                log.LogWarning(
                    "Rejecting connections on {Address}: {Limit} is reached",
                    EndPoint, isFull ? "--max-connections" : "the open file limit (ulimit -n)");
            }

            return false;
        }
    }
}
