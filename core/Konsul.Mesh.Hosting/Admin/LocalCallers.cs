using System.Net;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>Tells the programs on this machine from other callers of a port that has no authentication.</summary>
public static class LocalCallers
{
    /// <summary>A proxy connects from here when it forwards a remote caller's traffic to such a port.</summary>
    public static IPAddress ForwardedSource { get; } = new([127, 0, 0, 6]);

    public static bool Includes(IPAddress? client) => client is not null && IPAddress.IsLoopback(Unmapped(client)) && !IsForwarded(client);

    public static bool IsForwarded(IPAddress? client) => client is not null && Unmapped(client).Equals(ForwardedSource);

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
