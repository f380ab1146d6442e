using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Proxy.Sidecar.AppUsers;

/// <summary>
/// Lets several sidecars of a host offer the same port. Each Unix user has a private loopback address, on which its sidecar listens too.
/// An nftables rule sends what that user dials on 127.0.0.1 there.
/// </summary>
/// <remarks>
/// The sidecar has no privilege to read the rules. So a second rule drops UDP datagrams to the same ports of the private address, which
/// makes sending one fail at once. Both rules are in one table, and so they come and go together.
/// </remarks>
internal sealed class UserRedirect(uint user)
{
    /// <summary>In 127.128.0.0/9, which leaves the low loopback addresses to other programs.</summary>
    public IPAddress Address { get; } = new([127, (byte)(128 | (user >> 16)), (byte)(user >> 8), (byte)user]);

    /// <summary>Idempotent: the first line creates the table, so that the delete cannot fail.</summary>
    public static string Removal(string table) => $"table ip {table}\ndelete table ip {table}\n";

    /// <summary>An nft script that atomically replaces the table.</summary>
    public string Rules(string table, IEnumerable<int> ports)
    {
        var portSet = string.Join(", ", ports.Distinct());
        return $$"""
            {{Removal(table)}}table ip {{table}} {
              chain app {
                type nat hook output priority -100; policy accept;
                meta skuid {{user}} ip daddr 127.0.0.1 tcp dport { {{portSet}} } dnat to {{Address}}
              }
              chain probe {
                type filter hook output priority -300; policy accept;
                ip daddr {{Address}} udp dport { {{portSet}} } drop
              }
            }

            """;
    }

    public bool IsInForce(int port)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            probe.SendTo(ReadOnlySpan<byte>.Empty, new IPEndPoint(Address, port));
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.AccessDenied;
        }
    }
}
