using System.IO.Pipelines;
using System.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>
/// A connection as Kestrel sees it. Kestrel attaches its own state to this object, so the connection can outlive that state as a tunnel.
/// </summary>
internal sealed class LentConnection : ConnectionContext
{
    private readonly UpgradedConnections _upgraded;
    private readonly TaskCompletionSource _returned = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="transport">Reads and writes <paramref name="connection"/>.</param>
    public LentConnection(StreamConnection connection, IDuplexPipe transport, UpgradedConnections upgraded)
    {
        _upgraded = upgraded;
        Connection = connection;
        Transport = transport;
        ConnectionId = connection.ConnectionId;
        ConnectionClosed = connection.ConnectionClosed;
        RemoteEndPoint = connection.RemoteEndPoint;
        Features.Set<IMemoryPoolFeature>(connection);
        Features.Set(connection);
        Features.Set(this);
    }

    public StreamConnection Connection { get; }

    /// <summary>Null unless the last request has upgraded the connection.</summary>
    public Tunnel? Tunnel { get; private set; }

    /// <summary>Completes when Kestrel has finished. The connection is closed by then, unless it has a <see cref="Tunnel"/>.</summary>
    public Task Returned => _returned.Task;

    public override string ConnectionId { get; set; }

    public override IDuplexPipe Transport { get; set; }

    public override IFeatureCollection Features { get; } = new FeatureCollection(12);

    public override IDictionary<object, object?> Items { get => field ??= new Dictionary<object, object?>(0); set; }

    public override EndPoint? LocalEndPoint { get => field ??= Connection.LocalEndPoint; set; }

    /// <summary>Kestrel reads no request after a 101, and disposes the connection. This keeps it open for the tunnel.</summary>
    public void KeepFor(Tunnel tunnel)
    {
        Tunnel = tunnel;
        _upgraded.Add(tunnel);
    }

    /// <summary>Makes Kestrel close it after the requests in flight.</summary>
    public void RequestClose() => Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();

    public override void Abort(ConnectionAbortedException abortReason) => Connection.Abort();

    public override async ValueTask DisposeAsync()
    {
        try
        {
            if (Tunnel is null)
            {
                await Connection.DisposeAsync();
            }
        }
        finally
        {
            await base.DisposeAsync();
            _returned.TrySetResult();
        }
    }
}
