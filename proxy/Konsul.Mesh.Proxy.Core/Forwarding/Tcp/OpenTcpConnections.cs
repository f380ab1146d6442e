using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Tracks proxied TCP connections so that a drain can wait for them and abort them at its deadline.</summary>
internal sealed class OpenTcpConnections
{
    private readonly HashSet<SocketStream> _open = [];
    private readonly HashSet<SocketStream> _unchecked = [];
    private readonly HashSet<SocketStream> _evicted = [];
    private bool _refusesUnchecked;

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

    /// <summary>Tracks a connection of a client outside the mesh, which external authorization cannot check.</summary>
    /// <exception cref="IOException">External authorization applies.</exception>
    public Entry EnterUnchecked(SocketStream client)
    {
        lock (_open)
        {
            if (_refusesUnchecked)
            {
                throw new IOException("External authorization refuses TCP.");
            }

            _unchecked.Add(client);
            return Enter(client);
        }
    }

    /// <summary>While set, there are no connections of <see cref="EnterUnchecked"/>.</summary>
    public void RefuseUnchecked(bool refuses)
    {
        SocketStream[] refused;
        lock (_open)
        {
            _refusesUnchecked = refuses;
            refused = refuses ? [.. _unchecked] : [];
        }

        Array.ForEach(refused, Abort);
    }

    /// <summary>Aborts the connections of <see cref="EnterUnchecked"/>, and marks their entries.</summary>
    public void EvictUnchecked()
    {
        SocketStream[] evicted;
        lock (_open)
        {
            evicted = [.. _unchecked];
            _evicted.UnionWith(evicted);
        }

        Array.ForEach(evicted, Abort);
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

    private bool IsEvicted(SocketStream client)
    {
        lock (_open)
        {
            return _evicted.Contains(client);
        }
    }

    private void Leave(SocketStream client)
    {
        lock (_open)
        {
            _open.Remove(client);
            _unchecked.Remove(client);
            _evicted.Remove(client);
        }
    }

    internal readonly struct Entry(OpenTcpConnections relays, SocketStream client) : IDisposable
    {
        public bool IsEvicted => relays.IsEvicted(client);

        public void Dispose() => relays.Leave(client);
    }
}
