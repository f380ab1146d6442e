using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Networking;

/// <summary>Reads a redirected connection's original destination from netfilter (SO_ORIGINAL_DST, IP6T_SO_ORIGINAL_DST).</summary>
internal static class OriginalDestination
{
    private const int LevelIp = 0;
    private const int LevelIpv6 = 41;
    private const int Option = 80;

    /// <returns>Null for a connection that was meant for this proxy.</returns>
    public static IPEndPoint? Of(SocketStream accepted)
    {
        var isIpv6 = accepted.LocalEndPoint
            is IPEndPoint { Address: { AddressFamily: AddressFamily.InterNetworkV6, IsIPv4MappedToIPv6: false } };
        Span<byte> address = stackalloc byte[28];
        if (!Platform.IsLinux || !accepted.TryGetOption(isIpv6 ? LevelIpv6 : LevelIp, Option, address))
        {
            // Connection tracking is not available.
            return null;
        }

        var found = Read(address, isIpv6);
        return found.Equals(LocalOf(accepted)) ? null : found;
    }

    /// <summary>The same for an IPv4 socket of the runtime.</summary>
    public static IPEndPoint? OfSocket(Socket accepted)
    {
        Span<byte> address = stackalloc byte[16];
        try
        {
            accepted.GetRawSocketOption(LevelIp, Option, address);
        }
        catch (SocketException)
        {
            // Connection tracking is not available.
            return null;
        }

        var found = Read(address, isIpv6: false);
        return found.Equals(accepted.LocalEndPoint) ? null : found;
    }

    /// <summary>The local end, as IPv4 if a dual-stack socket accepted an IPv4 connection.</summary>
    public static IPEndPoint LocalOf(SocketStream accepted)
    {
        var local = accepted.LocalEndPoint as IPEndPoint ?? throw new IOException("The connection is closed.");
        return local.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(local.Address.MapToIPv4(), local.Port) : local;
    }

    /// <summary>The address follows the port in sockaddr_in, and the flow info in sockaddr_in6.</summary>
    private static IPEndPoint Read(ReadOnlySpan<byte> address, bool isIpv6) =>
        new(new IPAddress(isIpv6 ? address[8..24] : address[4..8]), BinaryPrimitives.ReadUInt16BigEndian(address[2..]));
}
