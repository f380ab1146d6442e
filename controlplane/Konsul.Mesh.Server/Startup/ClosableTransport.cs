using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Protection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// A transport that can stop listening before Kestrel stops. Kestrel alone would close open connections at the same time.
/// </summary>
internal sealed class ClosableTransport : IConnectionListenerFactory
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    /// <summary>Bounds the wait on a port whose accept backlog never empties.</summary>
    private const int MaxPolls = 1000;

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

        // Handlers never block, so requests can run on the I/O thread and responses can be sent inline.
        options.Value.UnsafePreferInlineScheduling = true;
        _factory = sockets;
    }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = await _factory.BindAsync(endpoint, cancellationToken);
        lock (_lock)
        {
            _listeners.Add(listener);
        }

        return new Listener(listener, _clients);
    }

    /// <summary>
    /// Stops accepting, leaving open connections alone. It empties the accept backlog first: those clients may have sent a request, and
    /// closing the port would reset them.
    /// </summary>
    public async Task CloseAsync()
    {
        for (var looks = 0; looks < MaxPolls && IsAwaited(); looks++)
            await Task.Delay(PollInterval, _time);
        IConnectionListener[] listeners;
        lock (_lock)
        {
            listeners = [.. _listeners];
        }

        foreach (var listener in listeners)
            await listener.UnbindAsync();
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

    /// <summary>Registers a connection on accept, because a busy server may process it much later.</summary>
    private sealed class Listener(IConnectionListener inner, ConnectionDrain clients) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var connection = await inner.AcceptAsync(cancellationToken);
            if (connection is not null)
                clients.Accept(connection);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
