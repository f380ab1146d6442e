using System.Net.Sockets;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>Whether a proxyless app accepts connections where its callers make them, and answers them.</summary>
/// <param name="address">The advertised address. One that was given may be behind NAT, so then loopback counts too.</param>
/// <param name="hasServer">Whether a gRPC server subscribes to its listener.</param>
internal sealed class ProxylessProbe(ServiceOptions service, HostAddress address, Func<bool> hasServer, HandshakeProbe handshakes)
{
    private const string Loopback = "127.0.0.1";
    private const int MaxClosedConnections = 3;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PrefaceTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(100);

    private bool _wasServing;
    private bool _isBehindNat;

    /// <returns>Null on success, otherwise the reason.</returns>
    public async Task<string?> CheckAsync(int port, TimeProvider time, CancellationToken cancellation)
    {
        if (port == 0)
            return null;

        // The subscription ends with the server, and gRPC's C core logs errors for every connection without a handshake.
        var isSubscribed = hasServer();
        var problem = _wasServing && isSubscribed ? null : await FindHostAsync(port, time, cancellation);
        _wasServing = isSubscribed && problem is null;
        return problem ?? await handshakes.CheckAsync(new(_isBehindNat ? Loopback : address.Current, port), time, cancellation);
    }

    private async Task<string?> FindHostAsync(int port, TimeProvider time, CancellationToken cancellation)
    {
        var problem = await ConnectAsync(address.Current, port, time, cancellation);
        _isBehindNat = problem is not null && service.Address is not null && await ConnectAsync(Loopback, port, time, cancellation) is null;
        return _isBehindNat ? null : problem;
    }

    /// <summary>
    /// A gRPC server closes the connections that are still in their handshake whenever it gets a listener, as it does when this agent has
    /// restarted. It takes new ones at once, so only a server that keeps closing them is not serving.
    /// </summary>
    private static async Task<string?> ConnectAsync(string host, int port, TimeProvider time, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (problem, wasClosed) = await ConnectOnceAsync(host, port, time, cancellation);
            if (!wasClosed || attempt == MaxClosedConnections)
                return problem;

            await Task.Delay(ReconnectDelay, time, cancellation);
        }
    }

    private static async Task<(string? Problem, bool WasClosed)> ConnectOnceAsync(
        string host, int port, TimeProvider time, CancellationToken cancellation)
    {
        using var deadline = new Deadline(ConnectTimeout, time, cancellation);
        var target = new HostPort(host, port);
        var isConnected = false;
        try
        {
            using var socket = await HappyEyeballs.ConnectAsync(host, port, deadline.Token);
            isConnected = true;
            deadline.CancelAfter(PrefaceTimeout);

            // An HTTP/2 server speaks first, and a TLS server never does.
            return await socket.ReceiveAsync(new byte[1], deadline.Token) > 0
                ? ($"Port {port} accepts plaintext without intentions. Restart the app with xDS credentials and GRPC_XDS_BOOTSTRAP.", false)
                : ($"{target} closed the connection.", true);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return ($"{target}: {e.Message}", isConnected);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return (isConnected ? null : $"{target}: the connection attempt timed out", false);
        }
    }
}
