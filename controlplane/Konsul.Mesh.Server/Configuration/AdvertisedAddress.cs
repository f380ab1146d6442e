using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The address of this server's node in the catalog, which is also that of services registered without one.</summary>
internal static class AdvertisedAddress
{
    /// <summary>That of the HTTP API. A server that keeps this plaintext port on loopback is known by the port that proxies dial.</summary>
    public static string OfNode(ServerSettings settings) =>
        settings.Advertise ?? Of(settings.Http.IsLoopback && !settings.Grpc.IsLoopback ? settings.Grpc : settings.Http);

    /// <summary>The listen address or, for a wildcard, the first address of the host on which it can be reached.</summary>
    public static string Of(HostPort listened)
    {
        var address = listened.ToEndPoint().Address;
        if (DualStack.IsWildcard(address))
            return Choose(address, Assigned()).ToString();
        return listened.IsName ? listened.Host : address.ToString();
    }

    /// <summary>
    /// IPv4 is preferred. A listener on <c>::</c> takes an IPv6 address if there is no IPv4 address or only a link-local one, such as
    /// the one that gives the pods of an IPv6 cluster a way out.
    /// </summary>
    /// <param name="assigned">The host's addresses.</param>
    public static IPAddress Choose(IPAddress wildcard, IReadOnlyList<IPAddress> assigned)
    {
        var ipv4 = assigned.Where(a => a.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(a));
        var routable = assigned.Where(a => !LocalAddresses.IsScoped(a)).OrderBy(a => a.AddressFamily);
        var candidates = wildcard.Equals(IPAddress.IPv6Any) ? routable.Concat(ipv4) : ipv4;
        return candidates.FirstOrDefault(IPAddress.Loopback);
    }

    /// <summary>Servers that join over loopback without a join token are admitted over loopback only, so they advertise that.</summary>
    public static string OfRaft(ServerSettings settings)
    {
        var isLocal = settings is { JoinToken: null, RetryJoin.IsEmpty: false }
            && settings.RetryJoin.All(a => new HostPort(a.Host, a.Port).IsLoopback);
        var isWildcard = DualStack.IsWildcard(settings.Raft.ToEndPoint().Address);
        return settings.Advertise ?? (isLocal && isWildcard ? "127.0.0.1" : Of(settings.Raft));
    }

    /// <summary>Every host name and address by which clients may reach this server's TLS listeners.</summary>
    public static IEnumerable<string> SubjectNames(ServerSettings settings)
    {
        HostPort[] listeners = [settings.Http, settings.Grpc, settings.Https?.Address ?? settings.Grpc];
        string[] names =
        [
            "localhost", "127.0.0.1", "::1", Environment.MachineName, settings.Advertise ?? "localhost",
            .. listeners.Select(Of),
            .. listeners.Select(l => l.ToEndPoint().Address).Where(a => !DualStack.IsWildcard(a)).Select(a => a.ToString()),
            .. settings.SubjectNames,
        ];
        return names.Select(n => n.TrimEnd('.')).Where(HttpsSettings.IsSubjectName).Distinct(StringComparer.OrdinalIgnoreCase);
    }

    private static List<IPAddress> Assigned() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(i => i.OperationalStatus == OperationalStatus.Up && i.NetworkInterfaceType != NetworkInterfaceType.Loopback)
        .SelectMany(i => i.GetIPProperties().UnicastAddresses)
        .Select(a => a.Address)
        .ToList();
}
