using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Tracks proxied TCP connections so that a drain can wait for them and abort them at its deadline.</summary>
internal sealed class OpenTcpConnections
{
    private readonly HashSet<SocketStream> _open = [];

    public int Count
    {
        get
        {
            lock (_open)
            {
                return _open.Count;
            }
        }
    }

    public Entry Enter(SocketStream client)
    {
        lock (_open)
        {
            _open.Add(client);
        }

        return new Entry(this, client);
    }

    public void AbortAll()
    {
        SocketStream[] open;
        lock (_open)
        {
            open = [.. _open];
        }

        Array.ForEach(open, Abort);
    }

    /// <summary>Closes a connection at once, and fails its pending operations.</summary>
    public static void Abort(SocketStream client) => client.Dispose();

    private void Leave(SocketStream client)
    {
        lock (_open)
        {
            _open.Remove(client);
        }
    }

    internal readonly struct Entry(OpenTcpConnections relays, SocketStream client) : IDisposable
    {
        public void Dispose() => relays.Leave(client);
    }
}
