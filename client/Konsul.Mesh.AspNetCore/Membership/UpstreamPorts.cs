using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Core;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>
/// Listens on the upstreams' local ports before the engine has its configuration. A client that connects early, such as a database
/// migration, then waits in the backlog. It also cannot reach another program that has taken the port.
/// </summary>
internal sealed class UpstreamPorts : IDisposable
{
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Socket> _listening = [];

    /// <summary>Listens on exactly these ports, and keeps the backlogs of those that were open.</summary>
    /// <exception cref="StartupException">A port is taken.</exception>
    public void Open(IReadOnlyCollection<int> ports)
    {
        lock (_lock)
        {
            Close([.. _listening.Keys.Except(ports)]);
            foreach (var port in ports.Except(_listening.Keys).ToList())
            {
                _listening[port] = Listen(port);
            }
        }
    }

    /// <summary>Calls back when a client waits, unless the ports are handed over or closed before.</summary>
    public void OnFirstClient(Action callback)
    {
        // A listening socket has no asynchronous wait that leaves the connection in the backlog.
        new Thread(Watch) { IsBackground = true, Name = "Konsul upstream ports" }.UnsafeStart();

        void Watch()
        {
            if (WaitForClient())
            {
                callback();
            }
        }
    }

    /// <summary>The engine accepts on each port once its configuration has that upstream.</summary>
    public void HandTo(ProxyEngine engine)
    {
        lock (_lock)
        {
            foreach (var socket in _listening.Values)
            {
                engine.Handover.Inherit($"{socket.LocalEndPoint}", socket);
            }

            _listening.Clear();
        }
    }

    public void Dispose() => Open([]);

    private static Socket Listen(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            socket.Listen();
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new StartupException(
                ExitCode.Unavailable, $"cannot listen on {SettingNames.Spelling["upstream"]} port {port}: {e.Message}", e);
        }
    }

    private bool WaitForClient()
    {
        while (true)
        {
            List<Socket> readable;
            lock (_lock)
            {
                readable = [.. _listening.Values];
            }

            if (readable.Count == 0)
            {
                return false;
            }

            try
            {
                Socket.Select(readable, checkWrite: null, checkError: null, PollTimeout);
            }
            catch (Exception e) when (e is ObjectDisposedException or SocketException)
            {
                // A port was closed meanwhile.
                continue;
            }

            lock (_lock)
            {
                if (readable.Intersect(_listening.Values).Any())
                {
                    return true;
                }
            }
        }
    }

    private void Close(int[] ports)
    {
        foreach (var port in ports)
        {
            _listening[port].Dispose();
            _listening.Remove(port);
        }
    }
}
