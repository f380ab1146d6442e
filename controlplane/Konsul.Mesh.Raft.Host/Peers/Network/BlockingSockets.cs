using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>Socket operations for a <see cref="DedicatedThread"/>. Their asynchronous forms would complete in the thread pool.</summary>
internal static class BlockingSockets
{
    private const string ThreadName = "konsul-raft-tcp";

    /// <summary>How late a wait notices its cancellation on Windows, where a shutdown would reset the connection.</summary>
    private static readonly TimeSpan CancellationDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Races the addresses of the host, each on a thread of its own.</summary>
    /// <exception cref="SocketException">The name does not resolve, or no address accepts.</exception>
    public static Socket Connect(PeerAddress address, Action<Socket> configure, CancellationToken cancellationToken)
    {
        var endpoints = Array.ConvertAll(Resolve(address.Host, cancellationToken), ip => new IPEndPoint(ip, address.Port));
        return DedicatedThread.Wait(HappyEyeballs.RaceAsync(endpoints, AttemptAsync, TimeProvider.System, cancellationToken));

        Task<Socket> AttemptAsync(IPEndPoint endpoint, CancellationToken race) =>
            DedicatedThread.RunAndContinueAsync(ThreadName, () => Open(endpoint, configure, race));
    }

    /// <summary>Waits for data, a connection or the end. After a cancellation the socket can still send, but no longer receive.</summary>
    public static void WaitUntilReadable(Socket socket, CancellationToken cancellationToken)
    {
        using var waking = OperatingSystem.IsWindows()
            ? default
            : cancellationToken.UnsafeRegister(static socket => StopReceiving((Socket)socket!), socket);
        var isReadable = false;
        while (!isReadable)
        {
            isReadable = socket.Poll(CancellationDelay, SelectMode.SelectRead);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static IPAddress[] Resolve(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var literal))
        {
            return [literal.IsIPv4MappedToIPv6 ? literal.MapToIPv4() : literal];
        }

        // getaddrinfo cannot be canceled, so another thread is left waiting for it.
        var lookup = DedicatedThread.RunAndContinueAsync(ThreadName, () => Dns.GetHostAddresses(host));
        return HappyEyeballs.Alternate(DedicatedThread.Wait(lookup.WaitAsync(cancellationToken)));
    }

    private static Socket Open(IPEndPoint endpoint, Action<Socket> configure, CancellationToken cancellationToken)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            configure(socket);
            using var abort = cancellationToken.Register(socket.Dispose);
            socket.Connect(endpoint);
            return socket;
        }
        catch
        {
            socket.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }

    private static void StopReceiving(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Receive);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended, which wakes the waiting thread too.
        }
    }
}
