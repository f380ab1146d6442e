using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// The address at which a process is registered, for a host that can get another while the process runs. One that was detected follows
/// the host, and one that was configured is reported as lost.
/// </summary>
internal sealed class HostAddress
{
    private readonly IReadOnlyList<HostPort>? _servers;
    private volatile string _current;

    /// <summary>A configured address that the host has never had, as behind NAT, cannot be lost.</summary>
    private bool _wasAssigned;

    private HostAddress(string address, IReadOnlyList<HostPort>? servers) => (_current, _servers) = (address, servers);

    public string Current => _current;

    /// <summary>Why the host cannot be reached at <see cref="Current"/>; null if it may be.</summary>
    public string? Problem { get; private set; }

    /// <summary>Raised by <see cref="RefreshAsync"/>. Connections from the old address are dead, but have not noticed.</summary>
    public event Action? Changed;

    public static HostAddress Configured(string address) => new(address, servers: null);

    /// <param name="servers">It is the address from which these are reached.</param>
    public static HostAddress Detected(string address, IReadOnlyList<HostPort> servers) => new(address, servers);

    /// <summary>It resolves no name as long as the host has the address, so it can be called every second. One call at a time.</summary>
    /// <returns>Whether the address has changed.</returns>
    public async ValueTask<bool> RefreshAsync(CancellationToken cancellation)
    {
        if (!IPAddress.TryParse(_current, out var address) || IPAddress.IsLoopback(address))
        {
            return false;
        }

        if (IsAssigned(address))
        {
            (_wasAssigned, Problem) = (true, null);
            return false;
        }

        if (_servers is null)
        {
            Problem = _wasAssigned ? $"This host no longer has the configured address {address}. Correct the option and restart." : null;
            return false;
        }

        // Other hosts could not use a loopback address, which is all that is left of a host without a network.
        var next = await LocalAddress.TowardsAsync(_servers, cancellation);
        if (next is null || next.Equals(address) || IPAddress.IsLoopback(next))
        {
            return false;
        }

        _current = next.ToString();
        Changed?.Invoke();
        return true;
    }

    /// <summary>With ip_nonlocal_bind any address can be bound, but only one of the host's has a route from itself.</summary>
    private static bool IsAssigned(IPAddress address)
    {
        const int DiscardPort = 9;
        try
        {
            // Connecting a datagram socket sends nothing.
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            socket.Connect(address, DiscardPort);
            return true;
        }
        catch (SocketException e)
        {
            // Other errors, such as a lack of file descriptors, say nothing about the address.
            return e.SocketErrorCode is not (SocketError.AddressNotAvailable or SocketError.NetworkUnreachable);
        }
    }
}
