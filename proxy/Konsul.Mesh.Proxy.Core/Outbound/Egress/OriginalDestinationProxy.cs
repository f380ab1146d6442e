using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>Relays redirected connections whose destination is outside the mesh to that original destination.</summary>
internal sealed class OriginalDestinationProxy(TimeSpan connectTimeout, TimeProvider transportTime, ILogger log)
{
    /// <summary>Local ports of the connections that it has opened.</summary>
    private readonly ConcurrentDictionary<int, bool> _own = new();

    private int _hasLoggedLoop;

    /// <param name="targets">The first that accepts the connection gets it.</param>
    /// <param name="relay">Gets the upstream connection, which is closed when it returns.</param>
    /// <param name="failed">Called before the client is reset.</param>
    /// <exception cref="SocketException">The connection failed.</exception>
    /// <exception cref="OperationCanceledException">The connect timeout expired.</exception>
    public async Task RelayAsync(SocketStream client, List<IPEndPoint> targets, Func<SocketStream, Task> relay, Action? failed = null)
    {
        if (_own.ContainsKey(((IPEndPoint)client.RemoteEndPoint!).Port))
        {
            // The proxy's own connection was redirected back to it and would loop forever.
            if (Interlocked.Exchange(ref _hasLoggedLoop, 1) == 0)
            {
                log.LogError("Redirect loop: the traffic redirection rules must exclude the user that the proxy runs as.");
            }

            client.Reset();
            return;
        }

        for (var i = 0; i < targets.Count; i++)
        {
            var isConnected = false;
            try
            {
                await RelayToAsync(client, targets[i], upstream =>
                {
                    isConnected = true;
                    return relay(upstream);
                });
                return;
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                if (isConnected || i == targets.Count - 1)
                {
                    failed?.Invoke();
                    client.Reset();
                    throw;
                }
            }
        }
    }

    private async Task RelayToAsync(SocketStream client, IPEndPoint destination, Func<SocketStream, Task> relay)
    {
        using var socket = new Socket(destination.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(destination.AddressFamily == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any : IPAddress.Any, 0));
        var port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        _own[port] = true;
        try
        {
            using var limit = new CancellationTokenSource(connectTimeout, transportTime);
            await using var upstream = await BoundSocket.ConnectAsync(socket, destination, client, limit.Token);
            SocketTuning.Apply(upstream);
            await relay(upstream);
        }
        finally
        {
            _own.TryRemove(port, out _);
        }
    }
}
