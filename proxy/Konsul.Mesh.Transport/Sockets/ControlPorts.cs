using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// The ports of this process that trust their local callers, such as the admin port. Configuration can make a proxy forward a remote
/// caller's traffic to one of them. Such a connection comes from <paramref name="source"/>, by which the port knows that it is not local.
/// </summary>
/// <param name="listeners">The bound addresses.</param>
/// <param name="source">An IPv4 loopback address.</param>
public sealed class ControlPorts(ImmutableArray<IPEndPoint> listeners, IPAddress source)
{
    public static ControlPorts None { get; } = new([], IPAddress.None);

    public bool HasPort(int port)
    {
        foreach (var listener in listeners)
        {
            if (listener.Port == port)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether one of the ports would take this connection for a local one.</summary>
    /// <param name="from">Null if the kernel chooses.</param>
    public bool WouldTrust(IPEndPoint to, IPAddress? from = null)
    {
        ArgumentNullException.ThrowIfNull(to);
        if (!HasPort(to.Port))
        {
            return false;
        }

        var target = Reached(to.Address);
        var isFromLoopback = IPAddress.IsLoopback(from ?? target);
        foreach (var listener in listeners)
        {
            if (listener.Port == to.Port && (listener.Address.Equals(target) || (isFromLoopback && IsWildcard(listener.Address))))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The two ends of a connection that <see cref="WouldTrust"/> has caught.</summary>
    /// <exception cref="SocketException">It is over IPv6, which has no second loopback address.</exception>
    internal (IPAddress From, IPEndPoint To) Mark(IPEndPoint to)
    {
        var target = Reached(to.Address);
        return target.AddressFamily == source.AddressFamily
            ? (source, new IPEndPoint(target, to.Port))
            : throw new SocketException((int)SocketError.AccessDenied, "This is the proxy's own admin or agent port");
    }

    private static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>A connection to a wildcard address goes to loopback.</summary>
    private static IPAddress Reached(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        if (!IsWildcard(plain))
        {
            return plain;
        }

        return plain.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback;
    }
}
