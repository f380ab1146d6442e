using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Hosting.Lifecycle;

/// <summary>
/// A Kestrel transport whose listening socket survives a hot restart: it can be inherited from the previous process and passed to the
/// next, so queued connections are not lost.
/// </summary>
public sealed class InheritableListener : IConnectionListenerFactory, IConnectionListener
{
    private readonly CancellationTokenSource _leaving = new();
    private readonly SocketConnectionContextFactory _connections = new(new SocketConnectionFactoryOptions(), NullLogger.Instance);
    private readonly DescriptorGuard _descriptors = new();
    private Socket? _socket;

    /// <summary>Bound, or inherited; null before that.</summary>
    public Socket? Socket => _socket;

    /// <summary>0 before there is a socket.</summary>
    public int Port => (_socket?.LocalEndPoint as IPEndPoint)?.Port ?? 0;

    public EndPoint EndPoint => _socket!.LocalEndPoint!;

    /// <summary>The ports to try in turn if the one that Kestrel asks for is in use. 0 is any free one.</summary>
    public IReadOnlyList<int> FallbackPorts { get; set; } = [];

    /// <summary>Before Kestrel starts, which then binds nothing.</summary>
    public void Inherit(Socket listening) => _socket = listening;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        for (var tried = 0; _socket is null; tried++)
        {
            try
            {
                _socket = Listen(endpoint);
            }
            catch (SocketException e)
                when (tried < FallbackPorts.Count && e.SocketErrorCode == SocketError.AddressAlreadyInUse && endpoint is IPEndPoint taken)
            {
                endpoint = new IPEndPoint(taken.Address, FallbackPorts[tried]);
            }
        }

        return new ValueTask<IConnectionListener>(this);
    }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            try
            {
                var accepted = await _socket!.AcceptAsync(_leaving.Token);
                if (!_descriptors.Admits(accepted.SafeHandle))
                {
                    accepted.Dispose();
                    continue;
                }

                TcpOptions.NoDelay(accepted);
                return _connections.Create(accepted);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return null;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.TooManyOpenSockets)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System, CancellationToken.None);
            }
            catch (SocketException)
            {
                // The client disconnected while in the backlog.
            }
        }
    }

    /// <summary>Stops accepting. Open connections and the inheriting process's listener are unaffected.</summary>
    public void StopAccepting() => _leaving.Cancel();

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        StopAccepting();
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Kestrel calls this after it stops accepting. Closing the socket during an accept would affect the other process too.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        StopAccepting();
        _socket?.Dispose();
        _connections.Dispose();
        return ValueTask.CompletedTask;
    }

    private static Socket Listen(EndPoint endpoint)
    {
        var socket = DualStack.CreateSocket(endpoint, SocketType.Stream);
        try
        {
            socket.Bind(endpoint);
            socket.Listen();
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
