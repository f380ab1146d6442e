using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>What middleware can ask of a connection on Kestrel's own sockets: its ID, its items, its end, and to abort it.</summary>
internal sealed class ConnectionFeatures(ConnectionContext connection)
    : IConnectionIdFeature, IConnectionItemsFeature, IConnectionLifetimeFeature
{
    public string ConnectionId
    {
        get => connection.ConnectionId;
        set => connection.ConnectionId = value;
    }

    public IDictionary<object, object?> Items
    {
        get => connection.Items;
        set => connection.Items = value;
    }

    public CancellationToken ConnectionClosed
    {
        get => connection.ConnectionClosed;
        set => connection.ConnectionClosed = value;
    }

    public static void AddTo(ConnectionContext connection)
    {
        var features = new ConnectionFeatures(connection);
        connection.Features.Set<IConnectionIdFeature>(features);
        connection.Features.Set<IConnectionItemsFeature>(features);
        connection.Features.Set<IConnectionLifetimeFeature>(features);
    }

    public void Abort() => connection.Abort();
}
