using System.Net.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Tracks proxied TCP connections so that a drain can wait for them and abort them at its deadline.</summary>
internal sealed class OpenTcpConnections
{
    private readonly HashSet<NetworkStream> _open = [];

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

    public Entry Enter(NetworkStream client)
    {
        lock (_open)
        {
            _open.Add(client);
        }

        return new Entry(this, client);
    }

    public void AbortAll()
    {
        NetworkStream[] open;
        lock (_open)
        {
            open = [.. _open];
        }

        Array.ForEach(open, Abort);
    }

    /// <summary>Ends a connection at once. Whoever waits for it is told before the socket is gone.</summary>
    public static void Abort(NetworkStream client)
    {
        client.Dispose();
        client.Socket.Dispose();
    }

    private void Leave(NetworkStream client)
    {
        lock (_open)
        {
            _open.Remove(client);
        }
    }

    internal readonly struct Entry(OpenTcpConnections relays, NetworkStream client) : IDisposable
    {
        public void Dispose() => relays.Leave(client);
    }
}
