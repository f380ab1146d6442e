using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Hosting.Lifecycle;

/// <summary>
/// A connection limit for an HTTP/1.1 listener that always admits the new connection; Kestrel's own lets idle ones lock out probes. At the
/// limit, the client address with the most connections loses its longest idle one, or else the one with its oldest request.
/// </summary>
public sealed class ConnectionEvictor(int maxConnections)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, Client> _clients = [];
    private int _count;

    public void Configure(ListenOptions listen)
    {
        listen.Protocols = HttpProtocols.Http1;
        listen.Use(next => connection => ServeAsync(connection, next));
    }

    /// <summary>A connection is idle unless it is in this handler, so also while it sends its request headers.</summary>
    public RequestDelegate Track(RequestDelegate handler) => async http =>
    {
        var node = http.Features.GetRequiredFeature<LinkedListNode<Entry>>();
        Move(node, node.Value.Client.Active);
        try
        {
            await handler(http);
        }
        finally
        {
            Move(node, node.Value.Client.Idle);
        }
    };

    private async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var (node, evicted) = Admit(connection);
        try
        {
            evicted?.Abort(new ConnectionAbortedException("The listener is at its connection limit."));
            connection.Features.Set(node);
            await next(connection);
        }
        finally
        {
            lock (_gate)
                Remove(node);
        }
    }

    private (LinkedListNode<Entry> Node, ConnectionContext? Evicted) Admit(ConnectionContext connection)
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        lock (_gate)
        {
            var largest = _count < maxConnections ? null : _clients.Values.MaxBy(c => (c.Count, c.Idle.Count));
            var evicted = largest?.Idle.First ?? largest?.Active.First;
            if (evicted is not null)
                Remove(evicted);
            if (!_clients.TryGetValue(address, out var client))
                _clients[address] = client = new Client(address);
            _count++;
            return (client.Idle.AddLast(new Entry(client, connection)), evicted?.Value.Connection);
        }
    }

    private void Move(LinkedListNode<Entry> node, LinkedList<Entry> target)
    {
        lock (_gate)
        {
            if (node.List is not { } list)
                return;
            list.Remove(node);
            target.AddLast(node);
        }
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        if (node.List is not { } list)
            return;
        list.Remove(node);
        _count--;
        if (node.Value.Client is { Count: 0 } client)
            _clients.Remove(client.Address);
    }

    private sealed record Entry(Client Client, ConnectionContext Connection);

    private sealed class Client(IPAddress address)
    {
        public IPAddress Address => address;

        public LinkedList<Entry> Idle { get; } = new();

        public LinkedList<Entry> Active { get; } = new();

        public int Count => Idle.Count + Active.Count;
    }
}
