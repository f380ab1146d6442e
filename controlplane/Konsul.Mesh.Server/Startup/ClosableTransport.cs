using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Protection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Sockets whose listening ends before Kestrel does: Kestrel by itself closes the connections in the same moment.</summary>
internal sealed class ClosableTransport : IConnectionListenerFactory
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(1);

    /// <summary>Of a port on which there is always somebody new.</summary>
    private const int MostLooks = 1000;

    private readonly LimitedTransport _factory;
    private readonly ConnectionDrain _clients;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private readonly List<IConnectionListener> _listeners = [];
    private readonly List<Socket> _sockets = [];

    public ClosableTransport(IOptions<SocketTransportOptions> options, LimitedTransport sockets, ConnectionDrain clients, TimeProvider time)
    {
        (_clients, _time) = (clients, time);
        options.Value.CreateBoundListenSocket = Bind;

        // Nothing here blocks a thread, so an answer is sent by who has made it, and a request begins on the thread that has read it.
        options.Value.UnsafePreferInlineScheduling = true;
        _factory = sockets;
    }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = await _factory.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            _listeners.Add(listener);
        }

        return new Listener(listener, _clients);
    }

    /// <summary>
    /// Takes no connection any more; those that were taken go on. A client whose connection the kernel has made thinks that it is served, and may have sent its
    /// request: it is taken first, since closing the port would reset it.
    /// </summary>
    public async Task CloseAsync()
    {
        for (var looks = 0; looks < MostLooks && IsAwaited(); looks++)
            await Task.Delay(LookEvery, _time).ConfigureAwait(false);
        IConnectionListener[] listeners;
        lock (_lock)
        {
            listeners = [.. _listeners];
        }

        foreach (var listener in listeners)
            await listener.UnbindAsync().ConfigureAwait(false);
    }

    private bool IsAwaited()
    {
        lock (_lock)
        {
            return _sockets.Exists(s => s.Poll(0, SelectMode.SelectRead));
        }
    }

    private Socket Bind(EndPoint endpoint)
    {
        var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        lock (_lock)
        {
            _sockets.Add(socket);
        }

        return socket;
    }

    /// <summary>Tells of a connection before anything is done with it, which on a busy machine is a while later.</summary>
    private sealed class Listener(IConnectionListener inner, ConnectionDrain clients) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var connection = await inner.AcceptAsync(cancellationToken).ConfigureAwait(false);
            if (connection is not null)
                clients.Accept(connection);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
