using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Chooses the address from which HTTP requests reach an app, so that it does not take their callers for local ones.</summary>
/// <remarks>
/// Left to itself, the system connects to an app on the same machine from 127.0.0.1, ::1 or the app's own address, and apps admit those to
/// pages such as dashboards. The first choice is 127.0.0.6, because many frameworks trust 127.0.0.0/8 for forwarded headers. IPv6 and
/// macOS have only one loopback address, so there another address of the machine takes its place. An app on another machine needs neither.
/// </remarks>
internal sealed class AppSources(ILogger log)
{
    /// <summary>Any port would do: connecting a UDP socket only looks up the route, and sends nothing.</summary>
    private const int DiscardPort = 9;

    /// <summary>The second is for an app that listens on the first.</summary>
    private static readonly IPAddress[] Preferred = [IPAddress.Parse("127.0.0.6"), IPAddress.Parse("127.0.0.7")];

    private readonly ConcurrentDictionary<IPAddress, IPAddress> _chosen = [];
    private int _hasWarned;

    /// <returns>Null to let the system choose.</returns>
    public IPAddress? For(IPAddress app)
    {
        if (_chosen.TryGetValue(app, out var known))
        {
            return known;
        }

        if (!IsOnThisMachine(app))
        {
            return null;
        }

        var source = Preferred.Concat(MachineAddresses(app)).FirstOrDefault(one => !one.Equals(app) && SourceOf(one, app) is not null);
        if (source is not null)
        {
            return _chosen[app] = source;
        }

        if (Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            log.LogWarning("Callers look local to the app at {Address}, because this machine has no other address that reaches it.", app);
        }

        return null;
    }

    /// <summary>Call when the machine no longer has the address that was chosen.</summary>
    public void Forget(IPAddress app) => _chosen.TryRemove(app, out _);

    private static bool IsOnThisMachine(IPAddress app) => IPAddress.IsLoopback(app) || app.Equals(SourceOf(bound: null, app));

    /// <summary>The address from which the system would reach the app; null if it cannot.</summary>
    private static IPAddress? SourceOf(IPAddress? bound, IPAddress app)
    {
        if (bound is not null && bound.AddressFamily != app.AddressFamily)
        {
            return null;
        }

        try
        {
            using var socket = new Socket(app.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            if (bound is not null)
            {
                socket.Bind(new IPEndPoint(bound, 0));
            }

            socket.Connect(app, DiscardPort);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>Lazy, because listing the interfaces is slow. A link-local address reaches only those of its own interface.</summary>
    private static IEnumerable<IPAddress> MachineAddresses(IPAddress app)
    {
        var usable =
            from network in AddressesByInterface()
            from address in network
            where !IPAddress.IsLoopback(address) && (!address.IsIPv6LinkLocal || network.Contains(app))
            orderby address.IsIPv6LinkLocal
            select address;
        foreach (var address in usable)
        {
            yield return address;
        }
    }

    private static List<IPAddress[]> AddressesByInterface()
    {
        try
        {
            return
            [
                .. from network in NetworkInterface.GetAllNetworkInterfaces()
                   where network.OperationalStatus != OperationalStatus.Down
                   select network.GetIPProperties().UnicastAddresses.Select(unicast => unicast.Address).ToArray(),
            ];
        }
        catch (NetworkInformationException)
        {
            // A sandbox may forbid the query.
            return [];
        }
    }
}
