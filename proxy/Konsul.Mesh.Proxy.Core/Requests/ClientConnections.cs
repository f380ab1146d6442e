using System.Collections.Concurrent;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>The open HTTP connections of the local app or of ingress clients. Traffic reports look for overdue requests on them.</summary>
internal sealed class ClientConnections
{
    private readonly ConcurrentDictionary<ConnectionState, bool> _open = new();

    public IEnumerable<ConnectionState> All => _open.Select(open => open.Key);

    /// <param name="serving">Completes when the connection is over.</param>
    public async Task TrackAsync(ConnectionState connection, Task serving)
    {
        _open[connection] = true;
        try
        {
            await serving;
        }
        finally
        {
            _open.TryRemove(connection, out _);
        }
    }
}
