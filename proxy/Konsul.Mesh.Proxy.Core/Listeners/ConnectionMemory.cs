using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What the connections of all listeners may take of the memory limit (docs/internals/memory.md). Thread-safe.</summary>
internal sealed class ConnectionMemory(BufferBudget buffers, BoundMetrics bounds)
{
    private readonly ConnectionShares _clients = new();

    /// <summary>Apart from the others, so that a client without a certificate can never displace one that has shown its own.</summary>
    private readonly ConnectionShares _unauthenticated = new();

    /// <summary>While the connections take less of the limit, a shortage has another cause.</summary>
    public bool IsCrowded => buffers.Pressure >= Pressure.Refuse && _clients.Total > buffers.MemoryLimit / 16;

    /// <summary>Charges a new connection to its client. Those of the local app and of exposed paths are free.</summary>
    /// <returns>False if the client has used up its share.</returns>
    public bool TryCharge(ListenerModel model, SocketStream socket, PendingConnections.Entry connection)
    {
        connection.Client = buffers.IsLimited ? socket : null;
        if (!buffers.IsLimited || model.IsForLocalApp || !model.Exposed.IsEmpty)
        {
            return true;
        }

        var client = ClientKey.Of(model, socket);
        var cost = model.TerminatesTls ? ConnectionShares.TlsCost : ConnectionShares.PlainCost;
        var share = model is { AcceptsPeers: true, IsSniPassthrough: false }
            ? connection.HandshakeShare = TryAddHandshake(client, socket.Shed)
            : connection.Share = TryAdd(_clients, client, cost, IsCrowded, socket.Shed);
        bounds.Memory.Inc(share is null ? 1 : 0);
        return share is not null;
    }

    /// <summary>For a peer's connection after its handshake, or for a TCP stream of its link.</summary>
    /// <inheritdoc cref="ConnectionShares.TryAdd"/>
    public IDisposable? TryAddPeer(ClientKey client, int cost, Action abort)
    {
        var share = buffers.IsLimited ? TryAdd(_clients, client, cost, IsCrowded, abort) : ConnectionShares.Untracked;
        bounds.Memory.Inc(share is null ? 1 : 0);
        return share;
    }

    /// <summary>A sentence for the log; empty if only the local app has connections.</summary>
    public string DescribeLargestClient() => _clients.FindLargest() is var (client, connections)
        ? $" The client with the most connections is {client.Address}, with {connections}."
        : "";

    /// <summary>Once a second: makes up for connections that have grown since they were admitted.</summary>
    public void Sweep()
    {
        if (buffers.Pressure == Pressure.Reset && IsCrowded)
        {
            _clients.Displace(buffers.MemoryLimit / 16);
        }
    }

    /// <summary>Goes by what the handshakes will take, because most of a burst has yet to begin and does not show in the gauge.</summary>
    private IDisposable? TryAddHandshake(ClientKey client, Action abort)
    {
        var most = buffers.MemoryLimit / (buffers.Pressure == Pressure.None ? 4 : 16);
        return TryAdd(_unauthenticated, client, ConnectionShares.TlsCost, isShort: _unauthenticated.Total > most, abort);
    }

    private IDisposable? TryAdd(ConnectionShares shares, ClientKey client, int cost, bool isShort, Action abort) =>
        shares.TryAdd(client, cost, isShort, () =>
        {
            bounds.Memory.Inc();
            abort();
        });
}
