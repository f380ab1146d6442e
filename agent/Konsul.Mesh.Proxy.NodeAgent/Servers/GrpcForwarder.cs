using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>
/// Forwards TCP connections to a server's gRPC port, so that sidecars can dial their node. TLS stays end to end, and a sidecar that has no
/// roots to verify it with gets the agent's; see <see cref="NodeAgentRoots"/>.
/// </summary>
internal sealed class GrpcForwarder : IDisposable
{
    private const int MaxConnections = 1024;

    private readonly Socket _listener;
    private readonly ServerPool _servers;
    private readonly ServerTrust _trust;
    private readonly Func<IPAddress, bool> _admits;
    private readonly TimeProvider _time;
    private int _connections;

    /// <exception cref="StartupException">Cannot listen (69).</exception>
    public GrpcForwarder(ListenOption listen, ServerPool servers, ServerTrust trust, Func<IPAddress, bool> admits, TimeProvider time)
    {
        _trust = trust;
        _admits = admits;
        var address = listen.Address.ToEndPoint();
        (_listener, _servers, _time) = (DualStack.CreateSocket(address, SocketType.Stream), servers, time);
        try
        {
            _listener.Bind(address);
        }
        catch (SocketException e) when (listen.IsDefault && e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            _listener.Bind(new IPEndPoint(address.Address, 0));
        }
        catch (SocketException e)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on --grpc-addr {listen.Address}: {e.Message}", e);
        }

        _listener.Listen();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                _ = ForwardAsync(await _listener.AcceptAsync(cancellation), cancellation);
            }
            catch (SocketException)
            {
                // Out of descriptors, as a rule.
                await Task.Delay(TimeSpan.FromMilliseconds(100), _time, cancellation);
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private async Task ForwardAsync(Socket client, CancellationToken cancellation)
    {
        await using var inbound = new NetworkStream(client, ownsSocket: true);
        try
        {
            var isFull = Interlocked.Increment(ref _connections) > MaxConnections;
            if (!_admits(((IPEndPoint)client.RemoteEndPoint!).Address))
                return;

            // A sidecar takes a connection that closes without an answer for a server's, so even a full agent answers.
            using var timeout = new CancellationTokenSource(ServerLink.ConnectTimeout, _servers.TransportTime);
            if (isFull)
            {
                await inbound.WriteAsync(NodeAgentRoots.Answer(null), timeout.Token);
                return;
            }

            var opening = new byte[NodeAgentRoots.OpeningBytes];
            await inbound.ReadExactlyAsync(opening, timeout.Token);
            if (NodeAgentRoots.IsQuestion(opening))
            {
                await inbound.WriteAsync(NodeAgentRoots.Answer(_trust.Pinned), timeout.Token);
                return;
            }

            if (!HostPort.TryParse(_servers.Preferred, out var server))
                return;
            var upstream = await HappyEyeballs.ConnectAsync(server.Host, server.Port, timeout.Token);
            await using var outbound = new NetworkStream(upstream, ownsSocket: true);
            client.NoDelay = upstream.NoDelay = true;
            await outbound.WriteAsync(opening, timeout.Token);
            await Task.WhenAny(inbound.CopyToAsync(outbound, 8192, cancellation), outbound.CopyToAsync(inbound, 8192, cancellation));
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            // The sidecar retries, and the heartbeats move to a server that is up.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }
}
